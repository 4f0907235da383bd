package replica

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/replica/internal/pipeline"
	"sqsd/node/store"
	"sqsd/wire"
)

// committedQueue holds the entries that raft has handed over to be applied. It is empty unless the first one waits for a prefetch.
type committedQueue struct {
	entries []*raftpb.Entry // consecutive; the first one follows the applied index
	next    *decodedEntry   // entries[0] while it waits for its prefetch; otherwise nil
	// latestReadRound is how long the latest read round of a prefetch took, which includes its wait behind those of other shards.
	latestReadRound time.Duration
}

func (c *committedQueue) add(entries []*raftpb.Entry) { c.entries = append(c.entries, entries...) }

// decodedEntry is an entry with its content, which is empty for raft's own entries.
type decodedEntry struct {
	*raftpb.Entry
	header   store.EntryHeader
	commands []wire.Request
	err      error // why it cannot be decoded

	prefetch *queue.Prefetch // reads ahead what the commands will need; nil before the first read round
	reading  bool            // a read round of the prefetch is in progress
	waited   bool            // the latest read round has waited for the device
}

// applyCommitted applies entries until one has to wait for the disk, and reports whether it applied any.
func (r *Replica) applyCommitted() bool {
	if r.failed != nil || r.rejoining {
		return false
	}
	n := r.apply(r.committed.entries)
	if n > 0 {
		r.acknowledgeApplied(n)
	}
	return n > 0
}

// acknowledgeApplied removes the first n entries. Raft's own response covers a whole batch, and would come too late for a part of one: a
// checkpoint may truncate applied entries, which raft reads before a campaign unless it knows that they are applied.
func (r *Replica) acknowledgeApplied(n int) {
	c := &r.committed
	r.step(&raftpb.Message{
		Type: raftpb.MsgStorageApplyResp.Enum(), From: new(raft.LocalApplyThread), To: new(uint64(r.member)), Entries: c.entries[:n],
	})
	c.entries = slices.Delete(c.entries, 0, n)
}

// dropCommitted skips the waiting entries, because a snapshot replaces them. Raft already has its membership, which they must not change.
func (r *Replica) dropCommitted() {
	if n := len(r.committed.entries); n > 0 {
		r.acknowledgeApplied(n)
		r.committed.next = nil
	}
}

// prepare returns the first entry if it is ready to be applied. Otherwise it continues the entry's prefetch, and returns nil.
func (r *Replica) prepare(first *raftpb.Entry) *decodedEntry {
	c := &r.committed
	if c.next == nil {
		c.next = r.decode(first)
	}

	e := c.next
	// A forked replica is about to be saved, and must have applied its entries by then.
	mayWait := r.background.disk != nil && e.header.Format != 0 && !r.divergence.Forked()
	if mayWait && r.continuePrefetch(e) {
		return nil
	}
	c.next = nil
	return e
}

func (r *Replica) decode(entry *raftpb.Entry) *decodedEntry {
	e := &decodedEntry{Entry: entry}
	if entry.GetType() != raftpb.EntryNormal || len(entry.GetData()) == 0 {
		return e
	}

	var raw [][]byte
	e.header, raw, e.err = store.ReadEntry(entry.GetData(), r.cfg.Format)
	if e.err != nil {
		e.err = store.Corrupt(e.err)
		return e
	}
	e.commands, e.err = store.DecodeCommands(raw)
	return e
}

// continuePrefetch starts the next read round of an entry's prefetch if the previous one has completed. It reports whether one is in
// progress.
func (r *Replica) continuePrefetch(e *decodedEntry) bool {
	var reads []queue.Read
	switch {
	case e.reading:
	case e.prefetch == nil:
		e.prefetch, reads = r.machine.PrefetchEntry(e.header.Stamp, e.commands)
	default:
		reads = e.prefetch.Next(e.waited)
	}

	if len(reads) > 0 {
		e.reading = true
		began := r.elapsed()
		r.awaitReads(r.env.Disk.State.Snapshot(), disk.Blocking, reads, func(waited bool) {
			e.reading = false
			e.waited = waited
			r.committed.latestReadRound = r.elapsed() - began
		})
	}
	return e.reading
}

// lagsBehindDisk reports whether this follower's prefetches take longer than the leader needs for new entries. It then delays the
// completion of its log writes, so that it acknowledges no more than it can apply, and could take over promptly.
func (r *Replica) lagsBehindDisk() bool {
	isFollower := r.lead.isFollower() && !r.rejoining
	return r.committed.next != nil && isFollower && r.raft.BasicStatus().GetCommit() > r.applied.Index+2*pipeline.MinDepth
}

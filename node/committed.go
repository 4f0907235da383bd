package node

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/wire"
)

// committedQueue holds the entries that raft has handed over to be applied. It is empty unless the first one waits for a prefetch.
type committedQueue struct {
	batches []committedBatch
	next    *decodedEntry // the first entry, once it has been examined
}

// committedBatch is the rest of a MsgStorageApply.
type committedBatch struct {
	entries   []*raftpb.Entry
	responses []*raftpb.Message
}

// decodedEntry is an entry with its content, which is empty for raft's own entries.
type decodedEntry struct {
	*raftpb.Entry
	header   store.EntryHeader
	commands []wire.Request
	err      error // why it cannot be decoded

	prefetch *queue.Prefetch
	reading  bool // a round of the prefetch is in progress
	waited   bool // the latest round has waited for the device
}

// applyCommitted applies entries until one has to wait for the disk, and reports whether it applied any.
func (r *Replica) applyCommitted() (worked bool) {
	c := &r.committed
	for len(c.batches) > 0 && r.failed == nil && !r.rejoining {
		b := &c.batches[0]
		n := r.apply(b.entries)
		b.entries, worked = b.entries[n:], worked || n > 0
		if len(b.entries) > 0 {
			break
		}
		r.stepAll(b.responses)
		c.batches = slices.Delete(c.batches, 0, 1)
	}
	return worked
}

// dropCommitted skips the waiting entries, because a snapshot replaces them. Raft already has its membership, which they must not change.
func (r *Replica) dropCommitted() {
	for _, b := range r.committed.batches {
		r.stepAll(b.responses)
	}
	r.committed = committedQueue{}
}

// prepare returns the first entry if it is ready to be applied. Otherwise it continues the entry's prefetch, and returns nil.
func (r *Replica) prepare(first *raftpb.Entry) *decodedEntry {
	c := &r.committed
	if c.next == nil {
		c.next = r.decode(first)
	}
	e := c.next
	// A forked replica is about to be saved, and must have applied its entries by then.
	mayWait := r.background.disk != nil && e.header.Format != 0 && !r.checksums.forked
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
	if e.header, raw, e.err = store.ReadEntry(entry.GetData(), r.cfg.Format); e.err != nil {
		e.err = store.Corrupt(e.err)
		return e
	}
	e.commands, e.err = store.DecodeCommands(raw)
	return e
}

// continuePrefetch starts the next round of an entry's prefetch if the previous one has completed. It reports whether one is in progress.
func (r *Replica) continuePrefetch(e *decodedEntry) bool {
	var reads []queue.Read
	switch {
	case e.reading:
	case e.prefetch == nil:
		e.prefetch, reads = r.machine.Prefetch(e.header.Stamp.Time, e.commands)
	default:
		reads = e.prefetch.Next(e.waited)
	}
	if len(reads) > 0 {
		e.reading = true
		r.awaitReads(r.env.Disk.State.Snapshot(), disk.Blocking, reads, func(waited bool) { e.reading, e.waited = false, waited })
	}
	return e.reading
}

// lagsBehindDisk reports whether this follower's prefetches take longer than the leader needs for new entries. It then delays the
// completion of its log writes, so that it acknowledges no more than it can apply, and could take over promptly.
func (r *Replica) lagsBehindDisk() bool {
	isFollower := !r.lead.leading && r.lead.leader != 0 && !r.rejoining
	return r.committed.next != nil && isFollower && r.raft.BasicStatus().GetCommit() > r.applied.Index+2*maxEntriesInFlight
}

package node

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/store"
)

// snapshotTable holds the snapshots that are being sent and received.
//
// A snapshot is all keys of a shard's state at an applied index. The leader reads them from a snapshot of its state store while the shard
// keeps serving. It sends one chunk at a time, once the previous one is acknowledged and the rate limit allows. The receiver writes the
// keys into a new generation of its state. When all are durable, it gives raft the leader's MsgSnap, which came with the last chunk. Raft
// then restarts the log after the snapshot, and the same write makes the new generation current.
type snapshotTable struct {
	prepared       *outgoingSnapshot // created by makeSnapshot, and waiting for the MsgSnap that names its receiver
	outgoing       *outgoingSnapshot // the snapshot being sent; at most one at a time
	incoming       *incomingSnapshot
	lastGeneration uint64 // the latest generation that a snapshot was written into
	// rejectUntil is when snapshots are accepted again after one did not fit on the disk.
	rejectUntil time.Duration
	// catchingUp is the set of nodes that were sent a snapshot in this term and may still be behind. The log retains the entries that they
	// need; see trimLimit. The map is never iterated.
	catchingUp map[NodeID]bool
}

// snapshotBackoff is how long a node rejects snapshots after one did not fit on the disk beside its current state.
const snapshotBackoff = 10 * time.Minute

func (s *snapshotTable) init() { s.catchingUp = map[NodeID]bool{} }

// incomingSnapshot is a snapshot being received.
type incomingSnapshot struct {
	from        NodeID
	index, term uint64
	generation  uint64
	next        uint64 // number of the next chunk
	syncing     bool   // all chunks have arrived; the state store is being synced
	durable     bool   // the sync is done
}

// chunkHead identifies a chunk by its snapshot's index and term, and its number. It is also the body of frameChunkAck.
type chunkHead struct{ index, term, number uint64 }

// Code implements codec.Record.
func (h *chunkHead) Code(c *codec.Coder) { c.Uints(&h.index, &h.term, &h.number) }

// chunkFrame is the body of frameChunk. data follows the other fields and holds key-value pairs, preceded in the last chunk by raft's
// MsgSnap.
type chunkFrame struct {
	chunkHead
	last bool
	data []byte
}

// Code implements codec.Record.
func (f *chunkFrame) Code(c *codec.Coder) {
	f.chunkHead.Code(c)
	c.Bool(&f.last)
}

// receiveChunkAck advances to the next chunk, or completes the snapshot if the last chunk was acknowledged.
func (r *Replica) receiveChunkAck(from NodeID, head chunkHead) {
	o := r.snapshots.outgoing
	if o == nil || o.frame == nil || from != o.to || head != (chunkHead{o.meta.GetIndex(), o.meta.GetTerm(), o.number}) {
		return
	}
	r.adaptAckTimeout(o)
	if o.last {
		r.endOutgoing(raft.SnapshotFinish)
		return
	}
	o.number++
	o.frame = nil // see continueSnapshot
}

// receiveChunk stores a chunk and acknowledges it. The last one is acknowledged when the whole snapshot is durable.
func (r *Replica) receiveChunk(from NodeID, f chunkFrame) error {
	in, head := r.snapshots.incoming, f.chunkHead
	ack := newFrame(frameChunkAck, &head)
	switch {
	case r.space == SpaceFull, r.elapsed() < r.snapshots.rejectUntil:
		r.probe(ProbeSnapshotRejectedDiskFull)
		return nil
	case r.checksums.forked:
		return nil
	case r.log.Restarting(), in != nil && in.syncing && in.index > r.applied.Index:
		return nil // a snapshot is about to be installed; the sender will retransmit this chunk
	case head.index <= r.applied.Index:
		// An earlier acknowledgement may have been lost, so the sender does not know that this replica has the snapshot.
		r.probe(ProbeSnapshotRedundant)
		r.send(from, ack)
		return nil
	case in == nil || in.from != from || in.index != head.index || in.term != head.term:
		if head.number != 0 || in != nil && !r.replaces(from, head, in) {
			return nil
		}
		if err := r.beginIncoming(from, head); err != nil {
			return nil
		}
		in = r.snapshots.incoming
	}
	if head.number > in.next {
		return nil
	}
	if head.number < in.next {
		r.send(from, ack)
		return nil
	}
	message, batch, err := f.read(store.GenerationPrefix(r.cfg.Shard, in.generation))
	if err != nil {
		return err
	}
	in.next++
	if message == nil {
		if err := r.env.Disk.State.Apply(batch); err != nil {
			r.fail(fmt.Errorf("write a snapshot: %w", err))
		}
		r.send(from, ack)
		return nil
	}
	in.syncing = true
	r.env.Disk.State.Sync(batch, func(err error) {
		if err != nil {
			r.fail(fmt.Errorf("sync a snapshot: %w", err))
			return
		}
		r.completions = append(r.completions, func() {
			in.durable = true
			r.send(from, ack)
			r.noteFormat(from, message)
			if !r.rejectsForkedSnapshot(in, message) {
				r.step(message)
			}
			r.dropObsoleteSnapshot()
		})
	})
	return nil
}

// replaces reports whether a new snapshot supersedes a partially received one. A snapshot from the current leader supersedes any other
// sender's, even a newer one, which may never complete. Otherwise the newer snapshot wins.
func (r *Replica) replaces(from NodeID, head chunkHead, in *incomingSnapshot) bool {
	if leader := r.lead.leader; (from == leader) != (in.from == leader) {
		return from == leader
	}
	return head.term > in.term || head.term == in.term && head.index >= in.index
}

// dropObsoleteSnapshot deletes an incoming snapshot that will never be installed: raft rejected it because its sender's term is over, the
// log has overtaken it, or the disk is full. This also allows the next leader to send the same snapshot again.
func (r *Replica) dropObsoleteSnapshot() {
	in := r.snapshots.incoming
	if in == nil || r.log.Restarting() || in.syncing && !in.durable {
		return
	}
	switch rejected := in.durable && r.raft.BasicStatus().GetCommit() < in.index; {
	case rejected:
		r.probe(ProbeSnapshotStaleTerm)
	case in.index <= r.applied.Index:
	case r.space == SpaceFull && !in.syncing:
		r.snapshots.rejectUntil = r.elapsed() + snapshotBackoff
	default:
		return
	}
	r.snapshots.incoming = nil
	if err := r.state.DropOthers(); err != nil {
		r.fail(fmt.Errorf("drop a snapshot: %w", err))
	}
}

// read returns the keys and values of a chunk as a batch, and raft's message if it is the last chunk.
func (f *chunkFrame) read(prefix []byte) (message *raftpb.Message, batch *disk.Batch, err error) {
	rest := f.data
	if f.last {
		var b []byte
		if b, rest, err = codec.CutBytes(rest); err != nil {
			return nil, nil, err
		}
		message = &raftpb.Message{}
		if err := proto.Unmarshal(b, message); err != nil {
			return nil, nil, err
		}
	}
	batch = &disk.Batch{}
	for len(rest) > 0 {
		var key, value []byte
		if key, rest, err = codec.CutBytes(rest); err == nil {
			value, rest, err = codec.CutBytes(rest)
		}
		if err != nil {
			return nil, nil, err
		}
		batch.Set(append(slices.Clone(prefix), key...), value)
	}
	return message, batch, nil
}

// beginIncoming allocates a generation for a new snapshot, and deletes any partially received one.
func (r *Replica) beginIncoming(from NodeID, head chunkHead) error {
	s := &r.snapshots
	s.lastGeneration = max(s.lastGeneration, r.state.Generation()) + 1
	s.incoming = &incomingSnapshot{from: from, index: head.index, term: head.term, generation: s.lastGeneration}
	if err := r.state.DropOthers(); err != nil {
		r.fail(fmt.Errorf("write a snapshot: %w", err))
		return err
	}
	return nil
}

// persistSnapshot restarts the log after a received snapshot, atomically with the hard state and entries in m, and then installs the
// snapshot. The snapshot's keys must already be durable.
func (r *Replica) persistSnapshot(b *disk.Batch, m *raftpb.Message) {
	meta, in := m.GetSnapshot().GetMetadata(), r.snapshots.incoming
	if in == nil || !in.durable || in.index != meta.GetIndex() || in.term != meta.GetTerm() {
		panic(fmt.Sprintf("raft wants snapshot %d, which is not on the disk", meta.GetIndex()))
	}
	r.log.Restart(b, in.generation, meta)
	if len(m.Entries) > 0 {
		r.log.Append(b, m.Entries)
	}
	entries, responses := m.Entries, m.Responses
	r.writeLog(b, func() {
		r.log.Restarted(in.generation, meta)
		if len(entries) > 0 {
			r.log.Appended(entries)
		}
		r.install(in.generation, meta)
		if r.failed == nil {
			r.stepAll(responses)
		}
	})
}

// install makes a received snapshot the replica's state.
func (r *Replica) install(generation uint64, meta *raftpb.SnapshotMetadata) {
	r.probe(ProbeSnapshotInstalled)
	if r.members.IsEmpty() {
		r.probe(ProbeSnapshotInstalledOnJoin)
	}
	r.snapshots.incoming = nil
	r.state = store.NewState(r.env.Disk.State, r.cfg.Shard, generation)
	got, err := r.state.LoadApplied(r.cfg.Format)
	if err == nil && (got.Index != meta.GetIndex() || got.Term != meta.GetTerm()) {
		err = fmt.Errorf("%w: the snapshot at entry %d holds the state of entry %d", disk.ErrCorrupt, meta.GetIndex(), got.Index)
	}
	if err == nil {
		r.applied = got
		r.upgradeLog()
		r.members, err = r.state.LoadMembers(meta.GetConfState().GetVoters(), r.cfg.Format)
	}
	if err == nil && !r.members.Matches(meta.GetConfState()) {
		err = fmt.Errorf("%w: the snapshot at entry %d has membership %v, but raft expects %v", disk.ErrCorrupt, got.Index, r.members,
			meta.GetConfState())
	}
	if err == nil {
		err = r.state.DropOthers()
	}
	if err != nil {
		r.fail(fmt.Errorf("install a snapshot: %w", err))
		return
	}
	if r.machine, err = queue.Open(r.state, r.cfg.Machine(r.env.Host.Probe)); err != nil {
		r.fail(fmt.Errorf("install a snapshot: %w", err))
		return
	}
	r.checksums.replaced = r.applied.Index
	r.dropViews()
	r.service.failInFlight()
	if r.env.Observer != nil {
		r.env.Observer.Restored(r.cfg.Shard, r.applied.Index)
	}
}

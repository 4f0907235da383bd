package node

import (
	"fmt"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sqsd/node/disk"
	"sqsd/node/internal/snapshot"
	"sqsd/node/queue"
	"sqsd/node/store"
)

// snapshotTable holds the snapshots that are being sent and received.
//
// A snapshot is all keys of a shard's state at an applied index. The leader reads them from a snapshot of its state store while the shard
// keeps serving, and package snapshot carries them. The receiver writes the keys into a new generation of its state. When all are durable,
// it gives raft the leader's MsgSnap, which came with the last chunk. Raft then restarts the log after the snapshot, and the same write
// makes the new generation current.
type snapshotTable struct {
	prepared       *outgoingSnapshot   // created by makeSnapshot, and waiting for the MsgSnap that names its receiver
	outgoing       []*outgoingSnapshot // at most one per node
	incoming       *incomingSnapshot
	lastGeneration uint64 // the latest generation that a snapshot was written into
	// rejectUntil is when snapshots are accepted again after one did not fit on the disk.
	rejectUntil time.Duration
}

// snapshotBackoff is how long a node rejects snapshots after one did not fit on the disk beside its current state.
const snapshotBackoff = 10 * time.Minute

// incomingSnapshot is a snapshot being received.
type incomingSnapshot struct {
	*snapshot.Receiver
	snapshot.ID
	from       NodeID
	generation uint64
	stored     snapshot.Head // the latest part before the last one
	unflushed  int           // bytes stored since the latest flush began
	flushing   bool
	syncing    bool // all chunks have arrived; the state store is being synced
	durable    bool // the sync is done
}

// receiveChunk passes a chunk to the snapshot that it belongs to, which it may begin.
func (r *Replica) receiveChunk(from NodeID, c snapshot.Chunk) error {
	switch in := r.snapshots.incoming; {
	case r.space == SpaceFull, r.elapsed() < r.snapshots.rejectUntil:
		r.probe(ProbeSnapshotRejectedDiskFull)
		return nil
	case r.checksums.forked:
		return nil
	case r.log.Restarting(), in != nil && in.syncing && in.Index > r.applied.Index:
		return nil // a snapshot is about to be installed; the sender will retransmit this chunk
	case c.Index <= r.applied.Index:
		// An earlier acknowledgement may have been lost, so the sender does not know that this replica has the snapshot.
		r.probe(ProbeSnapshotRedundant)
		r.send(from, newFrame(frameChunkAck, &c.Head))
		return nil
	case in == nil || in.from != from || in.ID != c.ID:
		if c.Number != 0 || in != nil && !r.replaces(from, c.ID, in) || !r.beginIncoming(from, c) {
			return nil
		}
	case in.Has(c.Number):
		r.send(from, newFrame(frameChunkAck, &c.Head))
	}
	return r.snapshots.incoming.Add(c, r.storePart)
}

// storePart stores a part of the incoming snapshot and acknowledges it. The last one is acknowledged when the whole snapshot is durable.
func (r *Replica) storePart(part snapshot.Part) error {
	in := r.snapshots.incoming
	if !part.Last {
		if err := r.env.Disk.State.Apply(part.Batch); err != nil {
			r.fail(fmt.Errorf("write a snapshot: %w", err))
		}
		in.stored, in.unflushed = part.Head, in.unflushed+part.Batch.Size()
		r.acknowledgeStored(in)
		return nil
	}
	message := &raftpb.Message{}
	if err := proto.Unmarshal(part.Trailer, message); err != nil {
		return err
	}
	in.syncing = true
	r.syncState(part.Batch, func() {
		in.durable = true
		r.send(in.from, newFrame(frameChunkAck, &part.Head))
		r.noteFormat(in.from, message)
		if !r.rejectsForkedSnapshot(in, message) {
			r.step(message)
		}
		r.dropObsoleteSnapshot()
	})
	return nil
}

// acknowledgeStored acknowledges the stored parts, unless the disk has fallen behind. A sender that outran it would fill the store's
// memory, which blocks the writes of all shards.
func (r *Replica) acknowledgeStored(in *incomingSnapshot) {
	if in.unflushed >= r.cfg.snapshotFlushBytes() {
		if in.flushing {
			return
		}
		in.flushing, in.unflushed = true, 0
		r.syncState(&disk.Batch{}, func() {
			if in.flushing = false; in == r.snapshots.incoming {
				r.acknowledgeStored(in)
			}
		})
	}
	r.send(in.from, newFrame(frameChunkAck, &in.stored))
}

// diskBytes estimates the disk space of a key range in the state store. It is 0 if that is unknown.
func (r *Replica) diskBytes(lo, hi []byte) uint64 {
	if r.cfg.StateSize == nil {
		return 0
	}
	return r.cfg.StateSize(lo, hi)
}

// snapshotOffer is what a heartbeat says about the snapshot that the leader is sending to its receiver.
type snapshotOffer struct{ index, diskBytes uint64 }

// blocksSnapshot reports whether the snapshot that the leader is sending fits on the disk only in place of the current state.
func (r *Replica) blocksSnapshot() bool {
	offer, in := r.lead.offer, r.snapshots.incoming
	if offer.index <= r.applied.Index || r.isOutside() || in != nil && in.syncing {
		return false
	}
	_, free := r.freeBytes()
	if free == 0 || offer.diskBytes <= free {
		return false
	}
	room := free + r.diskBytes(store.StateRange(r.cfg.Shard)) // other generations are part of this snapshot, or about to be reclaimed
	return offer.diskBytes <= room && offer.diskBytes+r.diskBytes(r.state.Bounds()) > room
}

// replaces reports whether a new snapshot supersedes a partially received one. A snapshot from the current leader supersedes any other
// sender's, even a newer one, which may never complete. Otherwise the newer snapshot wins.
func (r *Replica) replaces(from NodeID, id snapshot.ID, in *incomingSnapshot) bool {
	if leader := r.lead.leader; (from == leader) != (in.from == leader) {
		return from == leader
	}
	return id.Term > in.Term || id.Term == in.Term && id.Index >= in.Index
}

// dropObsoleteSnapshot deletes an incoming snapshot that will never be installed: raft rejected it because its sender's term is over, the
// log has overtaken it, or the disk is full. This also allows the next leader to send the same snapshot again.
func (r *Replica) dropObsoleteSnapshot() {
	in := r.snapshots.incoming
	if in == nil || r.log.Restarting() || in.syncing && !in.durable {
		return
	}
	switch rejected := in.durable && r.raft.BasicStatus().GetCommit() < in.Index; {
	case rejected:
		r.probe(ProbeSnapshotStaleTerm)
	case in.Index <= r.applied.Index:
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

// beginIncoming allocates a generation for a new snapshot, and deletes any partially received one. It returns false if the replica failed.
func (r *Replica) beginIncoming(from NodeID, first snapshot.Chunk) bool {
	s := &r.snapshots
	s.lastGeneration = max(s.lastGeneration, r.state.Generation()) + 1
	s.incoming = &incomingSnapshot{
		Receiver: snapshot.NewReceiver(store.GenerationPrefix(r.cfg.Shard, s.lastGeneration)),
		ID:       first.ID, from: from, generation: s.lastGeneration,
	}
	if !first.Last {
		r.env.Host.Logf(r.cfg.Shard, "receiving a snapshot from node %d; sqsd status shows its progress", from)
	}
	if err := r.state.DropOthers(); err != nil {
		r.fail(fmt.Errorf("write a snapshot: %w", err))
	}
	return r.failed == nil
}

// persistSnapshot restarts the log after a received snapshot, atomically with the hard state and entries in m, and then installs the
// snapshot. The snapshot's keys must already be durable.
func (r *Replica) persistSnapshot(b *disk.Batch, m *raftpb.Message) {
	meta, in := m.GetSnapshot().GetMetadata(), r.snapshots.incoming
	if in == nil || !in.durable || in.Index != meta.GetIndex() || in.Term != meta.GetTerm() {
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
	if in := r.snapshots.incoming; in != nil && in.Has(1) {
		r.env.Host.Logf(r.cfg.Shard, "installed the snapshot from node %d", in.from)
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

package replica

import (
	"fmt"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sqsd/node/disk"
	"sqsd/node/replica/internal/snapshot"
	"sqsd/node/store"
	"sqsd/node/topology"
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
	incoming       *incomingSnapshot   // nil if there is none; a new one replaces it
	lastGeneration uint64              // the latest generation that a snapshot was written into
	dropped        droppedSnapshot     // the latest one that a full disk has ended; zero if none
	waitLogged     bool                // a wait for disk space was logged since the last snapshot was installed
}

// incomingSnapshot is a snapshot being received.
type incomingSnapshot struct {
	*snapshot.Receiver
	snapshot.ID
	from        topology.NodeID // the sender
	incarnation uint64          // the sender's, when the snapshot began
	generation  uint64          // where its keys are written; not the current one until it is installed
	stored      snapshot.Head   // the latest part before the last one
	unflushed   int             // bytes stored since the latest flush began
	flushing    bool            // a flush is in flight; see acknowledgeStored
	syncing     bool            // all chunks have arrived, and the final sync has begun; never cleared
	durable     bool            // that sync is done; implies syncing
}

// receiveChunk passes a chunk to the snapshot that it belongs to, which it may begin.
func (r *Replica) receiveChunk(from topology.NodeID, c snapshot.Chunk) error {
	r.lead.asFollower.hearChunk(c)

	switch in := r.snapshots.incoming; {
	case r.space == SpaceFull, !c.Last && r.lacksSnapshotSpace(): // one chunk fits into the reserve
		r.probe(ProbeSnapshotRejectedDiskFull)
		return nil
	case r.divergence.Forked(), r.isReplaying():
		return nil // the snapshot could overwrite the only copy of committed entries; see agreement_fork.go
	case r.log.Restarting(), in != nil && in.syncing && in.Index > r.applied.Index:
		return nil // a snapshot is about to be installed; the sender will retransmit this chunk
	case c.Index <= r.applied.Index:
		// An earlier acknowledgement may have been lost, so the sender does not know that this replica has the snapshot.
		r.probe(ProbeSnapshotRedundant)
		r.send(from, newFrame(frameChunkAck, &c.Head))
		return nil
	case in == nil && c.Number > 0: // the earlier chunks are missing
		r.send(from, newFrame(frameChunkAck, &snapshot.Head{ID: c.ID, Number: snapshot.StartOver}))
		return nil
	case in == nil || in.from != from || in.ID != c.ID:
		mayBegin := c.Number == 0 && (in == nil || r.replaces(from, c.ID, in))
		if !mayBegin || !r.beginIncoming(from, c) {
			return nil
		}
	case in.Has(c.Number): // a retransmission, so the acknowledgement may have been lost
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
		in.stored = part.Head
		in.unflushed += part.Batch.Size()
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
		r.noteFormat(in.from, message) // for the term in which the sender announced it
		if r.renewTerm(message) {
			r.send(in.from, newFrame(frameChunkAck, &part.Head))
		}
		if !r.rejectsForkedSnapshot(in, message) {
			r.step(message)
		}
		r.dropObsoleteSnapshot()
	})
	return nil
}

// renewTerm moves a snapshot's message to the current term if its sender leads that too, and reports whether the message is current.
//
// A re-elected leader can continue its earlier attempt, whose last chunk has the earlier term. Raft ignores such a message. After an
// acknowledgement, the leader would wait forever for the snapshot to be installed.
func (r *Replica) renewTerm(m *raftpb.Message) (isCurrent bool) {
	status := r.raft.BasicStatus()
	if status.Lead == m.GetFrom() {
		m.Term = new(max(m.GetTerm(), status.GetTerm()))
	}
	return m.GetTerm() >= status.GetTerm()
}

// acknowledgeStored acknowledges the stored parts, unless the disk has fallen behind. A sender that outran it would fill the store's
// memory, which blocks the writes of all shards.
func (r *Replica) acknowledgeStored(in *incomingSnapshot) {
	if memory, _ := r.cfg.logLimits(); in.unflushed >= r.cfg.Budget.FlushBytes(memory) {
		if in.flushing {
			return
		}
		in.flushing = true
		in.unflushed = 0
		r.syncState(&disk.Batch{}, func() {
			in.flushing = false
			if in == r.snapshots.incoming {
				r.acknowledgeStored(in)
			}
		})
	}

	r.send(in.from, newFrame(frameChunkAck, &in.stored))
}

// replaces reports whether a new snapshot supersedes a partially received one. A snapshot from the current leader supersedes any other
// sender's, even a newer one, which may never complete. Any snapshot supersedes one whose sender has restarted, because the
// sender's state may now be older. Otherwise the newer snapshot wins.
func (r *Replica) replaces(from topology.NodeID, id snapshot.ID, in *incomingSnapshot) bool {
	if leader := r.lead.leader; (from == leader) != (in.from == leader) {
		return from == leader
	}
	if r.peer(in.from).incarnation != in.incarnation {
		return true
	}
	if id.Term != in.Term {
		return id.Term > in.Term
	}
	return id.Index >= in.Index
}

// dropObsoleteSnapshot deletes an incoming snapshot that will never be installed: raft rejected it because its sender's term is over, the
// log has overtaken it, the disk is full, or its successor waits for space. This also allows the next leader to send the same snapshot
// again.
func (r *Replica) dropObsoleteSnapshot() {
	in := r.snapshots.incoming
	if in == nil || r.log.Restarting() { // there is none, or it is being installed
		return
	}
	if in.syncing && !in.durable { // raft has yet to see it
		return
	}

	switch rejected := in.durable && r.raft.BasicStatus().GetCommit() < in.Index; {
	case rejected:
		r.probe(ProbeSnapshotStaleTerm)
	case in.Index <= r.applied.Index: // the log has overtaken it
	case r.space == SpaceFull && !in.syncing:
		r.snapshots.dropped = droppedSnapshot{index: in.Index, offered: r.lead.asFollower.offer.diskBytes, stored: r.incomingBytes()}
	case r.lead.asFollower.offer.index > in.Index && r.lacksSnapshotSpace(): // a newer snapshot needs its space
	default:
		return
	}

	r.snapshots.incoming = nil
	if err := r.state.DropOthers(); err != nil {
		r.fail(fmt.Errorf("drop a snapshot: %w", err))
	}
}

// beginIncoming allocates a generation for a new snapshot, and deletes any partially received one. It returns false if the replica failed.
func (r *Replica) beginIncoming(from topology.NodeID, first snapshot.Chunk) bool {
	s := &r.snapshots
	s.lastGeneration = max(s.lastGeneration, r.state.Generation()) + 1
	s.incoming = &incomingSnapshot{
		Receiver: snapshot.NewReceiver(store.GenerationPrefix(r.cfg.Shard, s.lastGeneration)),
		ID:       first.ID, from: from, incarnation: r.peer(from).incarnation, generation: s.lastGeneration,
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
	meta := m.GetSnapshot().GetMetadata()
	in := r.snapshots.incoming
	if in == nil || !in.durable || in.Index != meta.GetIndex() || in.Term != meta.GetTerm() {
		panic(fmt.Sprintf("raft wants snapshot %d, which is not on the disk", meta.GetIndex()))
	}

	r.dropCommitted()
	r.log.Restart(b, in.generation, meta)
	if len(m.Entries) > 0 {
		r.log.Append(b, m.Entries)
	}

	entries := m.Entries
	responses := m.Responses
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
	r.snapshots.waitLogged = false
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
	if err := r.openMachine(); err != nil {
		r.fail(fmt.Errorf("install a snapshot: %w", err))
		return
	}

	r.divergence.NoteSnapshot(r.applied.Index)
	r.dropViews()
	r.service.failInFlight()
	if r.env.Observer != nil {
		r.env.Observer.Restored(r.cfg.Shard, r.applied.Index)
	}
}

package replica

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/replica/internal/snapshot"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
)

// outgoingSnapshot is a snapshot being sent.
type outgoingSnapshot struct {
	*snapshot.Sender // nil until raft has named the receiver
	to               topology.MemberID
	id               snapshot.ID
	view             disk.Snapshot // the state store as of id; closed when the snapshot and its last read have ended
	bytes, diskBytes uint64        // its estimated sizes on the network and on a disk
	urgent           bool          // it bypasses Config.Throttle
}

// remaining estimates the bytes that the receiver lacks. It is never 0.
func (o *outgoingSnapshot) remaining() uint64 {
	return max(o.bytes, o.Acked()+o.Acked()/100+1) - o.Acked()
}

// outgoingTo returns the snapshot that is being sent to a node, or nil.
func (r *Replica) outgoingTo(id topology.NodeID) *outgoingSnapshot {
	for _, o := range r.snapshots.outgoing {
		if o.to.Node() == id {
			return o
		}
	}
	return nil
}

// makeSnapshot implements raft.Storage's Snapshot.
func (r *Replica) makeSnapshot() (*raftpb.Snapshot, error) {
	s := &r.snapshots
	if !r.saveState() {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}

	s.dropPrepared()
	id := snapshot.ID{Index: r.applied.Index, Term: r.applied.Term}
	bytes := r.stateBytes()
	s.prepared = &outgoingSnapshot{
		id: id, view: r.env.Disk.State.Snapshot(), bytes: bytes, diskBytes: min(bytes, r.diskBytes(r.state.Bounds())),
	}
	return &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{Index: &id.Index, Term: &id.Term, ConfState: r.members.ConfState()}}, nil
}

func (s *snapshotTable) dropPrepared() {
	if s.prepared != nil {
		_ = s.prepared.view.Close()
		s.prepared = nil
	}
}

// sendSnapshot starts to send the prepared snapshot to the peer that raft has chosen. A diverged leader leaves that to its successor.
func (r *Replica) sendSnapshot(m *raftpb.Message) {
	s := &r.snapshots
	to := topology.MemberID(m.GetTo())
	o := s.prepared
	if o == nil || o.id.Index != m.GetSnapshot().GetMetadata().GetIndex() || r.divergence.Diverged() {
		r.raft.ReportSnapshot(m.GetTo(), raft.SnapshotFailure)
		return
	}

	message, err := appendProto(r.appendFields(nil, m), m)
	if err != nil {
		r.fail(fmt.Errorf("encode raft message: %w", err))
		return
	}

	r.probe(ProbeSnapshotSent)
	if observer, ok := r.env.Observer.(LeaderObserver); ok {
		observer.SendingSnapshot(r.cfg.Shard, to)
	}

	if old := r.outgoingTo(to.Node()); old != nil {
		r.releaseOutgoing(old)
	}
	prefix, end := r.state.Bounds()
	o.to = to
	o.Sender = snapshot.NewSender(snapshot.Config{
		ID: o.id, Source: o.view, Prefix: prefix, End: end, Trailer: message,
		ChunkBytes: r.cfg.SnapshotChunkBytes, Tick: r.cfg.Tick, Throttle: r.cfg.Throttle, MaxWindow: r.cfg.Budget.SnapshotWindow,
		Send: func(c snapshot.Chunk) { r.sendChunk(o, c) }, Background: r.chunkReader(o),
	}, r.elapsed())
	r.cfg.Budget.AddSnapshots(1)
	s.prepared = nil
	s.outgoing = append(s.outgoing, o)

	r.noteSnapshotBegun(o)
	r.continueSnapshots()
}

// chunkReader returns the snapshot.Config.Background of a snapshot.
func (r *Replica) chunkReader(o *outgoingSnapshot) func(read func() error, done func(error)) {
	if r.background.disk == nil {
		return nil
	}
	return func(read func() error, done func(error)) {
		r.background.disk.Go(disk.Ordinary, []func() error{read}, func(_ bool, err error) {
			done(err)
			r.checkChunkRead(err)
			if !slices.Contains(r.snapshots.outgoing, o) {
				_ = o.view.Close()
			}
		})
	}
}

func (r *Replica) checkChunkRead(err error) {
	if err != nil {
		r.fail(fmt.Errorf("read the state for a snapshot: %w", err))
	}
}

func (r *Replica) sendChunk(o *outgoingSnapshot, c snapshot.Chunk) {
	if r.isServed() { // an older release could not decode the chunk
		c.Offer = snapshot.Offer{DiskBytes: o.diskBytes, CanWait: !r.quorumAwaits(o.to.Node())}
	}
	r.sendParts(o.to.Node(), codec.Append(startFrameOf(o.to, frameChunk, 62), &c), c.Data)
}

// continueSnapshots sends the chunks that are due.
func (r *Replica) continueSnapshots() {
	for _, o := range r.snapshots.outgoing {
		r.checkChunkRead(o.Fill(r.elapsed(), o.urgent))
	}
}

// receiveChunkAck completes a snapshot once its last chunk is acknowledged, or aborts one that its receiver has deleted.
func (r *Replica) receiveChunkAck(from topology.NodeID, head snapshot.Head) {
	switch o := r.outgoingTo(from); {
	case o == nil || o.id != head.ID:
	case head.Number == snapshot.StartOver && o.Acked() > 0:
		r.restartSnapshot(from)
	case o.Ack(head, r.elapsed()):
		r.endOutgoing(o, raft.SnapshotFinish)
	}
}

// isStaleAck reports whether a response to an append understates its sender's position, so that raft would send a needless snapshot.
// Either the sender has since received a whole snapshot, or the message has no index: that is raft's response to a message of an earlier
// term, which a re-elected leader receives in its new term.
func (r *Replica) isStaleAck(from topology.NodeID, m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgAppResp || m.GetTerm() != r.lead.term {
		return false
	}

	hasSnapshot := r.wasSentSnapshot(from) && r.outgoingTo(from) == nil
	if m.GetReject() { // a member that restarts before it has installed the snapshot does need another
		p := r.peer(from)
		return hasSnapshot && m.GetIndex() <= p.has && p.incarnation == r.catchUps[from].incarnation
	}
	return m.GetIndex() < r.log.Meta().Index && (m.GetIndex() == 0 || hasSnapshot)
}

// tickSnapshots retransmits overdue chunks, and abandons the snapshots that are stuck or have become useless.
func (r *Replica) tickSnapshots() {
	for _, o := range slices.Clone(r.snapshots.outgoing) {
		if r.raft.Status().Progress[uint64(o.to)].Match >= o.id.Index { // the last acknowledgement was lost
			r.endOutgoing(o, raft.SnapshotFinish)
			continue
		}

		outdated := o.id.Index < r.log.Meta().Index
		if outdated {
			r.env.Host.Logf(r.cfg.Shard, "abandoning the snapshot for node %d, because this node cannot retain the log written since; "+
				"add disk space or reduce the load", o.to.Node())
		}
		if outdated || !r.members.Has(o.to) || !o.Tick(r.elapsed(), r.isActive(o.to.Node())) {
			r.probe(ProbeSnapshotAbandoned)
			r.endOutgoing(o, raft.SnapshotFailure)
			continue
		}

		if r.env.Hooks.Fires(hook.ResendSnapshotChunk) {
			o.Resend(r.elapsed())
		}
		o.urgent = r.quorumAwaits(o.to.Node()) || r.retentionLimits().AtRisk(r.appliedAfter(o.id.Index))
	}
}

// restartSnapshot aborts a snapshot whose receiver has lost its chunks. Raft starts another if it is still needed.
func (r *Replica) restartSnapshot(to topology.NodeID) {
	if o := r.outgoingTo(to); o != nil {
		r.probe(ProbeSnapshotForgotten)
		r.endOutgoing(o, raft.SnapshotFailure)
	}
}

// abandonSnapshots aborts all outgoing snapshots.
func (r *Replica) abandonSnapshots() {
	r.snapshots.dropPrepared()
	for len(r.snapshots.outgoing) > 0 {
		r.probe(ProbeSnapshotAbandoned)
		r.endOutgoing(r.snapshots.outgoing[0], raft.SnapshotFailure)
	}
}

// endOutgoing releases a snapshot and reports its outcome to raft.
func (r *Replica) endOutgoing(o *outgoingSnapshot, status raft.SnapshotStatus) {
	r.releaseOutgoing(o)
	r.noteSnapshotEnded(o, status)
	r.raft.ReportSnapshot(uint64(o.to), status)
}

func (r *Replica) releaseOutgoing(o *outgoingSnapshot) {
	r.cfg.Budget.AddSnapshots(-1)
	r.snapshots.outgoing = slices.DeleteFunc(r.snapshots.outgoing, func(other *outgoingSnapshot) bool { return other == o })
	if !o.IsReading() { // otherwise chunkReader closes it
		_ = o.view.Close()
	}
}

package node

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/hook"
	"sqsd/node/store"
)

const (
	// chunkTicks is the initial and the shortest ackTimeout, in ticks.
	chunkTicks = 3
	// giveUpTicks is how long a chunk is retransmitted before the snapshot is aborted.
	giveUpTicks = 90
)

// outgoingSnapshot is a snapshot being sent.
type outgoingSnapshot struct {
	to          NodeID
	member      MemberID // the receiver's member id
	message     []byte   // raft's MsgSnap, encoded
	meta        *raftpb.SnapshotMetadata
	view        disk.Snapshot
	prefix      []byte        // common prefix of the generation's keys
	end         []byte        // exclusive upper bound of the generation's keys
	next        []byte        // the first key of the next chunk
	number      uint64        // number of the current chunk, which is unacknowledged or not yet sent
	last        bool          // the current chunk is the final one
	frame       []byte        // the current chunk, encoded; nil until it is first sent
	due         time.Duration // the earliest time at which Config.Throttle allows the next chunk
	sent, total int           // numbers of queue messages, for progress reports
	firstSent   time.Duration // when the current chunk was first sent
	lastSent    time.Duration // when the current chunk was last sent
	// ackTimeout is the retransmission timeout. It doubles with each retransmission, and adapts to the measured round trip otherwise. With a
	// fixed timeout, a slow link would carry mostly duplicates.
	ackTimeout time.Duration
}

// copied returns the fraction of the messages that have been sent.
func (o *outgoingSnapshot) copied() float64 {
	return float64(min(o.sent, o.total)) / float64(max(o.total, 1))
}

// makeSnapshot implements raft.Storage's Snapshot.
func (r *Replica) makeSnapshot() (*raftpb.Snapshot, error) {
	s := &r.snapshots
	if s.outgoing != nil || !r.saveState() {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	s.dropPrepared()
	index, term := r.applied.Index, r.applied.Term
	meta := &raftpb.SnapshotMetadata{
		Index: &index, Term: &term, ConfState: r.members.ConfState(),
	}
	prefix, end := r.state.Bounds()
	total, _ := r.machine.Total()
	s.prepared = &outgoingSnapshot{
		meta: meta, view: r.env.Disk.State.Snapshot(), prefix: prefix, end: end, next: prefix,
		total: total.Visible + total.InFlight + total.Delayed,
	}
	return &raftpb.Snapshot{Metadata: meta}, nil
}

func (s *snapshotTable) dropPrepared() {
	if s.prepared != nil {
		_ = s.prepared.view.Close()
		s.prepared = nil
	}
}

// endOutgoing releases the outgoing snapshot and reports its outcome to raft.
func (r *Replica) endOutgoing(status raft.SnapshotStatus) {
	o := r.snapshots.outgoing
	r.snapshots.outgoing = nil
	_ = o.view.Close()
	if status == raft.SnapshotFailure {
		delete(r.snapshots.catchingUp, o.to)
	}
	r.raft.ReportSnapshot(uint64(o.member), status)
}

// sendSnapshot starts to send the prepared snapshot to the peer that raft has chosen.
func (r *Replica) sendSnapshot(m *raftpb.Message) {
	s := &r.snapshots
	o := s.prepared
	if o == nil || o.meta.GetIndex() != m.GetSnapshot().GetMetadata().GetIndex() {
		r.raft.ReportSnapshot(m.GetTo(), raft.SnapshotFailure)
		return
	}
	message, err := appendProto(r.appendFields(nil, m), m)
	if err != nil {
		r.fail(fmt.Errorf("encode raft message: %w", err))
		return
	}
	r.probe(ProbeSnapshotSent)
	s.prepared, s.outgoing = nil, o
	o.member, o.message, o.ackTimeout = MemberID(m.GetTo()), message, chunkTicks*r.cfg.Tick
	o.to = o.member.Node()
	s.catchingUp[o.to] = true
	r.sendChunk()
}

// sendChunk reads and sends the next chunk. See chunkFrame for the layout.
//
// Invariant: a node always cuts the snapshot at a given index into the same chunks, even after a restart or an upgrade. Its receiver cannot
// tell a second attempt from a retransmission and resumes by chunk number, so other boundaries would skip keys.
func (r *Replica) sendChunk() {
	o := r.snapshots.outgoing
	var pairs, next []byte
	err := o.view.Scan(o.next, o.end, func(key, value []byte) bool {
		if len(pairs) >= r.cfg.SnapshotChunkBytes {
			next = slices.Clone(key)
			return false
		}
		if key = key[len(o.prefix):]; store.IsMessageKey(key) {
			o.sent++
		}
		pairs = codec.AppendBytes(pairs, key)
		pairs = codec.AppendBytes(pairs, value)
		return true
	})
	if err != nil {
		r.fail(fmt.Errorf("read the state for a snapshot: %w", err))
		return
	}
	o.next, o.last = next, next == nil
	if o.last {
		pairs = append(codec.AppendBytes(nil, o.message), pairs...)
	}
	head := chunkHead{o.meta.GetIndex(), o.meta.GetTerm(), o.number}
	o.frame = codec.Append(startFrameOf(o.member, frameChunk, 62+len(pairs)), &chunkFrame{chunkHead: head, last: o.last})
	o.frame = append(o.frame, pairs...)
	o.firstSent = r.elapsed()
	if r.cfg.Throttle != nil {
		o.due = o.firstSent + r.cfg.Throttle(len(o.frame))
	}
	r.sendFrame(o)
}

// continueSnapshot sends the next chunk, once the previous one is acknowledged and the rate limit allows.
func (r *Replica) continueSnapshot() {
	if o := r.snapshots.outgoing; o != nil && o.frame == nil && r.elapsed() >= o.due {
		r.sendChunk()
	}
}

func (r *Replica) sendFrame(o *outgoingSnapshot) {
	o.lastSent = r.elapsed()
	r.send(o.to, slices.Clone(o.frame))
}

// adaptAckTimeout sets the retransmission timeout from the current chunk's round trip. It ignores retransmitted chunks, whose
// acknowledgements are ambiguous (Karn's algorithm).
func (r *Replica) adaptAckTimeout(o *outgoingSnapshot) {
	if o.lastSent == o.firstSent {
		o.ackTimeout = max(chunkTicks*r.cfg.Tick, 2*(r.elapsed()-o.lastSent))
	}
}

// restartSnapshot aborts a snapshot whose receiver has restarted and so lost its chunks. Raft starts another if it is still needed.
func (r *Replica) restartSnapshot(to NodeID) {
	if o := r.snapshots.outgoing; o != nil && o.to == to {
		r.probe(ProbeSnapshotForgotten)
		r.endOutgoing(raft.SnapshotFailure)
	}
}

// resendChunk retransmits a chunk whose acknowledgement is overdue. It aborts the snapshot after giveUpTicks, on loss of leadership, or if
// the receiver was removed.
func (r *Replica) resendChunk() {
	o := r.snapshots.outgoing
	switch {
	case o == nil:
	case !r.lead.leading || o.frame != nil && r.elapsed()-o.firstSent >= giveUpTicks*r.cfg.Tick || !r.members.IsMember(o.to):
		r.probe(ProbeSnapshotAbandoned)
		r.endOutgoing(raft.SnapshotFailure)
	case o.frame != nil && r.elapsed()-o.lastSent >= o.ackTimeout:
		o.ackTimeout *= 2
		r.sendFrame(o)
	case o.frame != nil && r.env.Hooks.Fires(hook.ResendSnapshotChunk):
		r.sendFrame(o)
	}
}

package node

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/store"
)

const (
	// chunkTicks is the initial and the shortest ackTimeout, in ticks.
	chunkTicks = 3
	// giveUpTicks is how long a chunk is sent again and again before the snapshot is given up.
	giveUpTicks = 90
)

// outgoingSnapshot is a snapshot being sent.
type outgoingSnapshot struct {
	to        NodeID
	member    MemberID // that it is for
	message   []byte   // raft's MsgSnap, encoded
	meta      *raftpb.SnapshotMetadata
	view      disk.Snapshot
	prefix    []byte        // of all keys of the generation in the view
	end       []byte        // behind the last of these keys
	next      []byte        // the first key of the next chunk
	number    uint64        // of the chunk that waits for its acknowledgement, or that is to be sent next
	last      bool          // it is the last one
	frame     []byte        // with the chunk; nil while that is still to be read and sent
	due       time.Duration // when the next chunk may be, by Config.Throttle
	sent, of  int           // messages
	firstSent time.Duration // when this chunk was sent for the first time
	lastSent  time.Duration // and for the last time
	// ackTimeout is how long an acknowledgement may take before the chunk is sent again. It doubles each time a chunk is sent
	// again, and is adapted when a chunk was sent only once. With a fixed timeout a slow link would carry mostly copies of
	// chunks.
	ackTimeout time.Duration
}

// copied is which part of the messages was sent.
func (o *outgoingSnapshot) copied() float64 {
	return float64(min(o.sent, o.of)) / float64(max(o.of, 1))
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
		meta: meta, view: r.env.Disk.State.Snapshot(), prefix: prefix, end: end, next: prefix, of: total.Visible + total.InFlight + total.Delayed,
	}
	return &raftpb.Snapshot{Metadata: meta}, nil
}

func (s *snapshotTable) dropPrepared() {
	if s.prepared != nil {
		_ = s.prepared.view.Close()
		s.prepared = nil
	}
}

// endOutgoing ends the snapshot that is being sent and tells raft whether it has arrived.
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

// sendChunk sends the next chunk: its head, whether it is the last, in the last one raft's MsgSnap, then keys and values.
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

// continueSnapshot sends the next chunk if the one before was acknowledged, and it may be sent already.
func (r *Replica) continueSnapshot() {
	if o := r.snapshots.outgoing; o != nil && o.frame == nil && r.elapsed() >= o.due {
		r.sendChunk()
	}
}

func (r *Replica) sendFrame(o *outgoingSnapshot) {
	o.lastSent = r.elapsed()
	r.send(o.to, slices.Clone(o.frame))
}

// adaptAckTimeout adapts the timeout to how long an acknowledgement has taken. If the chunk was sent more than once, nobody
// knows which copy was acknowledged; then the timeout stays.
func (r *Replica) adaptAckTimeout(o *outgoingSnapshot) {
	if o.lastSent == o.firstSent {
		o.ackTimeout = max(chunkTicks*r.cfg.Tick, 2*(r.elapsed()-o.lastSent))
	}
}

// restartSnapshot ends a snapshot whose receiver was restarted, because it has forgotten the chunks that it had. Raft starts
// another one if that is still needed.
func (r *Replica) restartSnapshot(to NodeID) {
	if o := r.snapshots.outgoing; o != nil && o.to == to {
		r.probe(ProbeSnapshotForgotten)
		r.endOutgoing(raft.SnapshotFailure)
	}
}

// resendChunk sends a chunk again whose acknowledgement is late, or gives the snapshot up.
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
	}
}

package replica

import (
	"maps"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"sqsd/node/replica/internal/catchup"
	"sqsd/node/topology"
)

const (
	// A catch-up is first logged after firstReport, so that short ones stay quiet, and then every reportInterval.
	firstReport, reportInterval = time.Second, 30 * time.Second
	// stalledTicks is how long a member may replay nothing before it counts as absent.
	stalledTicks = 90
)

// catchUp is a leader's record of a member that is far behind.
type catchUp struct {
	began, reported time.Duration    // when it began, and when it was last logged; reported is 0 before the first line
	snapshot        bool             // the member was sent a snapshot
	incarnation     uint64           // the member's, when the snapshot began
	done            uint64           // bytes received, apart from those of a snapshot in progress
	stalled         int              // ticks without progress
	meter           catchup.Meter    // estimates the rate and the remaining time
	throttle        catchup.Throttle // slows a replay by holding back its acknowledgements
}

// wasSentSnapshot reports whether a member is receiving a snapshot, or replaying the log that follows one.
func (r *Replica) wasSentSnapshot(id topology.NodeID) bool {
	return r.catchUps[id] != nil && r.catchUps[id].snapshot
}

// noteSnapshotBegun starts a member's catch-up again, from a snapshot.
func (r *Replica) noteSnapshotBegun(o *outgoingSnapshot) {
	id := o.to.Node()
	r.peer(id).awaitSnapshot(o.id.Index)
	r.catchUps[id] = &catchUp{began: r.elapsed(), snapshot: true, incarnation: r.peer(id).incarnation}
	r.measureCatchUp(id)
}

// noteSnapshotEnded continues a member's catch-up from the log, unless the snapshot has failed.
func (r *Replica) noteSnapshotEnded(o *outgoingSnapshot, status raft.SnapshotStatus) {
	if status == raft.SnapshotFailure {
		delete(r.catchUps, o.to.Node())
	} else if c := r.catchUps[o.to.Node()]; c != nil {
		c.done += o.Acked()
	}
}

// trackMembers updates the members' positions and catch-ups. A leader calls it at every tick.
func (r *Replica) trackMembers() {
	maps.DeleteFunc(r.catchUps, func(id topology.NodeID, _ *catchUp) bool { return !r.members.IsMember(id) })
	r.raft.WithProgress(func(member uint64, _ raft.ProgressType, pr tracker.Progress) {
		id := topology.MemberID(member).Node()
		p := r.peer(id)
		had := p.has
		p.reach(min(pr.Match, r.applied.Index)) // later entries may still be overwritten

		replays := pr.State == tracker.StateReplicate && r.isActive(id)
		missed := r.appliedAfter(p.has).Bytes
		farBehind := uint64(r.cfg.CheckpointBytes)
		switch c := r.catchUps[id]; {
		case c == nil && replays && missed > farBehind: // a catch-up begins
			r.catchUps[id] = &catchUp{began: r.elapsed()}
			r.measureCatchUp(id)
		case c == nil: // the member is close behind, or is not replaying the log
		case replays && missed <= farBehind/4 && p.has >= r.checkpoints.truncatable: // it has caught up
			delete(r.catchUps, id)
			if c.reported > 0 {
				r.env.Host.Logf(r.cfg.Shard, "node %d has caught up in %v", id, (r.elapsed() - c.began).Round(time.Second))
			}
		case r.outgoingTo(id) == nil && (c.stalled > stalledTicks || p.has < r.log.Meta().Index): // it is absent, or needs a snapshot
			delete(r.catchUps, id)
		default:
			held, _ := c.throttle.Held()
			c.stalled++
			if p.has > had || held != nil || r.outgoingTo(id) != nil {
				c.stalled = 0
			}
			c.done += r.log.Bytes(had, p.has)
			r.measureCatchUp(id)
		}
	})
}

// holdsAck reports whether a message acknowledges entries of a throttled replay, and if so, keeps it for continueReplays.
func (r *Replica) holdsAck(from topology.NodeID, m *raftpb.Message) bool {
	c := r.catchUps[from]
	switch {
	case c == nil || r.cfg.Throttle == nil: // the member is not throttled
		return false
	case m.GetType() != raftpb.MsgAppResp || m.GetReject() || m.GetTerm() != r.lead.term: // it acknowledges nothing to this leader
		return false
	case r.appliedAfter(m.GetIndex()).Bytes <= uint64(r.cfg.CheckpointBytes)/4: // the member has nearly caught up
		return false
	}

	c.throttle.Hold(m)
	return true
}

// continueReplays releases the acknowledgements that are due.
func (r *Replica) continueReplays() {
	if len(r.catchUps) == 0 {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(r.catchUps)) {
		t := &r.catchUps[id].throttle
		if ack, _ := t.Held(); ack != nil && t.Release(r.elapsed(), r.appliedAfter(ack.GetIndex()).Bytes, r.quorumAwaits(id), r.cfg.Throttle) {
			if !r.isStaleAck(id, ack) { // a snapshot may have ended while it was held
				r.step(ack)
			}
		}
	}
}

// quorumAwaits reports whether a member that is catching up is needed to accept sends.
func (r *Replica) quorumAwaits(id topology.NodeID) bool {
	isAvailable := func(v topology.NodeID) bool {
		return r.isActive(v) && !r.env.Clocks.Clock(v).Exited && !r.isLowOnDisk(v) && r.catchUps[v] == nil
	}
	return r.members.IsVoter(id) &&
		(r.lead.asLeader.stall.Ticks() >= r.cfg.ElectionTicks || !topology.HasQuorum(r.members.Voters, isAvailable))
}

// measureCatchUp samples a member's progress, and logs it periodically.
func (r *Replica) measureCatchUp(id topology.NodeID) {
	c := r.catchUps[id]
	now := r.elapsed()
	source := "the log"
	s := catchup.Sample{At: now, Done: c.done, Remaining: r.appliedAfter(r.peer(id).has).Bytes}
	if o := r.outgoingTo(id); o != nil {
		s.Done += o.Acked()
		s.Remaining += o.remaining()
		source = "a snapshot"
	}
	c.meter.Add(s)

	reportedRecently := c.reported > 0 && now-c.reported < reportInterval
	if s.Done == 0 || now-c.began < firstReport || reportedRecently {
		return
	}

	c.reported = now
	_, rate, left := c.meter.Read()
	estimate := "it is not gaining on the leader"
	if left > 0 {
		estimate = "about " + left.String() + " to go"
	}
	r.env.Host.Logf(r.cfg.Shard, "node %d is catching up from %s: %d of %d MiB at %.1f MiB/s; %s",
		id, source, s.Done>>20, (s.Done+s.Remaining)>>20, float64(rate)/(1<<20), estimate)
}

// catchUpOf returns a member's progress, or nil if it is not catching up.
func (r *Replica) catchUpOf(id topology.NodeID) *CatchUp {
	c := r.catchUps[id]
	if c == nil {
		return nil
	}
	s, rate, left := c.meter.Read()
	return &CatchUp{Snapshot: r.outgoingTo(id) != nil, Done: s.Done, Remaining: s.Remaining, Rate: rate, Seconds: uint64(left / time.Second)}
}

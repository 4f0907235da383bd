package replica

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/replica/clocks"
	"sqsd/node/replica/internal/leadership"
	"sqsd/node/topology"
)

// An idle shard quiesces: its leader stops sending heartbeats. The leader quiesces after quiesceTicks without raft activity, provided that
// every voter is healthy and has the whole log. Its final heartbeats carry quiesceField and the commit index. A follower whose log ends at
// that index quiesces too. Any other follower responds, and any raft message wakes the leader.
//
// Only raft traffic stops. A quiesced leader still notices due timers, unreachable voters and reasons to step down, and the resulting raft
// messages wake the followers. A quiesced follower counts each pong from the leader's node as a heartbeat, so it still detects a failed
// leader.
//
// A follower may be awake while its leader is quiesced: it may have missed the final heartbeat, received a delayed frame or forwarded a
// call. It then wakes the leader before its own election timeout expires.
//
// Status.Asleep and the names of probes refer to quiescence as sleep.

const (
	// quiesceTicks is the number of idle ticks after which a leader quiesces.
	quiesceTicks = 20
	// missedHeartbeatTicks is the number of ticks without a heartbeat after which a follower wakes its leader.
	missedHeartbeatTicks = 2
	// idleTickInterval is how often an idle replica runs its tick. It equals the ping interval, so that skipping ticks delays no ping.
	idleTickInterval = clocks.PingTicks
)

// quiescence is whether the shard is idle, as this replica sees it.
type quiescence struct {
	quiesced   bool   // this replica neither sends nor expects heartbeats
	lastActive uint64 // the tick of the latest raft activity
}

// wake records raft activity, which ends quiescence and restarts the idle period.
func (q *quiescence) wake(tick uint64) { *q = quiescence{lastActive: tick} }

// tickLeader quiesces a leader that has been idle for long enough. It reports whether that has happened in this tick.
func (q *quiescence) tickLeader(tick uint64) (began bool) {
	was := q.quiesced
	q.quiesced = tick-q.lastActive >= quiesceTicks
	return q.quiesced && !was
}

func (r *Replica) wake() { r.lead.quiescence.wake(r.clock.ticks) }

func (r *Replica) isQuiesced() bool { return r.lead.quiescence.quiesced }

// canSkipTicks reports whether the replica is idle and may tick only every idleTickInterval. A follower must also have heard from its
// leader recently. The latest pong may be a full interval old, and real timers fire late, so the limit allows one extra tick.
func (r *Replica) canSkipTicks() bool {
	if r.isOutside() {
		return r.service.calls.isEmpty() && !r.isRemoved()
	}
	return r.isQuiesced() && (r.lead.leading || r.elapsed()-r.lead.asFollower.heard < (idleTickInterval+1)*r.cfg.Tick)
}

// canQuiesce reports whether the leader may quiesce the shard: no upgrade, leadership transfer or membership change is outstanding, every
// voter is healthy and has the whole log, and the leader has applied it.
func (r *Replica) canQuiesce() bool {
	switch {
	case !r.lead.ready:
		return false
	case r.applied.Format < r.cfg.Format || r.namespaceDiffers(): // both changes need the announcements in heartbeat responses
		return false
	case r.preferred() != r.cfg.Node || r.conditions().Any(leadership.Avoids): // another voter should take over
		return false
	case r.changeInProgress() || len(r.members.Learners) > 0: // the membership is changing
		return false
	case r.applied.Index != r.log.Last():
		return false
	}

	for _, p := range r.members.Voters {
		if p != r.cfg.Node && !r.isHealthy(p) {
			return false
		}
		if r.progressOf(r.members.ID(p)).Match != r.log.Last() {
			return false
		}
	}
	return true
}

// isHealthy reports whether a peer has responded to a ping within an election timeout, and is not avoiding leadership.
func (r *Replica) isHealthy(p topology.NodeID) bool {
	c := r.env.Clocks.Clock(p)
	return c.At != 0 && !c.Exited && !c.Drained && r.elapsed()-c.At < r.electionTimeout()
}

// maybeQuiesce quiesces or wakes the leader, and reports whether raft's tick should be skipped. It is called at every tick of a leader.
func (r *Replica) maybeQuiesce() bool {
	if !r.canQuiesce() {
		r.wake()
	}
	if r.lead.quiescence.tickLeader(r.clock.ticks) {
		r.probe(ProbeQuiesced)
		return false // tick once more, to send the final heartbeats
	}
	return r.isQuiesced()
}

// tickFollower keeps a follower from campaigning against a quiesced leader. A quiesced follower turns each new pong from the leader's node
// into a local heartbeat. An awake follower that misses heartbeats wakes the leader with an unsolicited MsgHeartbeatResp.
func (r *Replica) tickFollower() {
	l := &r.lead
	if !l.isFollower() || r.isOutside() {
		return
	}

	m := &raftpb.Message{From: new(uint64(r.members.ID(l.leader))), To: new(uint64(r.member)), Term: new(l.term)}
	switch at := r.env.Clocks.Clock(l.leader).At; {
	case r.isQuiesced() && at > l.asFollower.heard && r.isHealthy(l.leader):
		l.asFollower.hearPong(at)
		m.Type = raftpb.MsgHeartbeat.Enum()
		r.step(m)
	case !r.isQuiesced() && l.silence(r.elapsed()) > missedHeartbeatTicks*r.cfg.Tick:
		r.probe(ProbeQuiescedLeaderNotified)
		m.Type = raftpb.MsgHeartbeatResp.Enum()
		m.From, m.To = m.To, m.From
		r.sendRaft(m)
	}
}

// silenceLimit is how long a follower that may not campaign waits for a heartbeat. A quiesced leader's pongs stop counting as heartbeats
// as soon as it avoids leadership, but it sends real ones only from its next idle tick.
func (r *Replica) silenceLimit() time.Duration {
	if r.isQuiesced() && r.env.Clocks.Clock(r.lead.leader).At > r.lead.asFollower.heard {
		return r.electionTimeout() + idleTickInterval*r.cfg.Tick
	}
	return r.electionTimeout()
}

// noteOutgoing wakes the replica for any outgoing raft message other than a plain heartbeat or its response; a heartbeat with a context
// belongs to a ReadIndex round. It reports whether to send the message: a quiesced follower does not respond to heartbeats.
func (r *Replica) noteOutgoing(m *raftpb.Message) bool {
	switch {
	case len(m.GetContext()) > 0:
		r.wake()
	case m.GetType() == raftpb.MsgHeartbeatResp:
		return !r.isQuiesced()
	case m.GetType() != raftpb.MsgHeartbeat:
		r.wake()
	}
	return true
}

// noteIncoming updates quiescence after raft has stepped a peer's message. Any message wakes a leader. A follower quiesces if its current
// leader requests it and its whole log is committed, and wakes otherwise.
func (r *Replica) noteIncoming(m *raftpb.Message) {
	requested := varintField(m, quiesceField) > 0
	if r.lead.leading {
		if r.isQuiesced() {
			r.probe(ProbeQuiescedLeaderWoken)
			r.wake()
		}
		return
	}
	r.lead.quiescence.quiesced = requested && m.GetCommit() == r.log.Last() && m.GetTerm() == r.lead.term &&
		topology.MemberID(m.GetFrom()).Node() == r.lead.leader
}

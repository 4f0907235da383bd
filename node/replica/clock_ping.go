package replica

import (
	"slices"
	"time"

	"sqsd/node/replica/clocks"
	"sqsd/node/replica/internal/leadership"
	"sqsd/node/topology"
)

const (
	// freshTicks is how long a clock measurement remains valid.
	freshTicks = 20
	// ownPingTicks is the interval at which each replica pings regardless of the node's other replicas, to find out whether it was removed
	// from its shard.
	ownPingTicks = 64
)

// keepClocksFresh pings the voters that no replica on this node has pinged recently, or whose measurement is overdue. A newly opened
// replica pings every voter, because pings carry its startState. It is called at every tick.
func (r *Replica) keepClocksFresh() {
	tick := uint64(r.elapsed() / r.cfg.Tick)
	r.pingVoters(func(p topology.NodeID) bool {
		if r.members.IsVoter(r.cfg.Node) { // another replica, even a learner, may send the ping that measures this link
			r.cfg.Fitness.NoteFellowVoter(p)
		}
		responsive := r.peer(p).responded && r.elapsed()-r.env.Clocks.Clock(p).At <= 2*clocks.PingTicks*r.cfg.Tick
		isRetryDue := !responsive && r.clock.ticks%clocks.PingTicks == 1
		return r.env.Clocks.Ask(p, tick) || isRetryDue || r.clock.ticks%ownPingTicks == 1
	})

	if r.lead.leading && slices.ContainsFunc(r.members.Voters, r.isLowOnDisk) {
		r.pingOverdue()
	}
}

// pingOverdue pings the members whose last response is old. While a voter is low on space, the leader accepts sends only if a quorum of the
// others responds, so it retries a lost ping at once, and asks learners before their promotion enlarges the quorum.
func (r *Replica) pingOverdue() {
	for _, p := range r.allMembers() {
		if p != r.cfg.Node && r.isActive(p) && r.elapsed()-r.env.Clocks.Clock(p).At > clocks.PingTicks*r.cfg.Tick {
			r.ping(p)
		}
	}
}

func (r *Replica) pingVoters(match func(topology.NodeID) bool) {
	if r.changes.toldRemoved {
		return
	}
	for _, p := range r.members.Voters {
		if p != r.cfg.Node && match(p) {
			r.ping(p)
		}
	}
}

func (r *Replica) ping(peer topology.NodeID) {
	r.send(peer, r.coder.Append(startFrameOf(r.member, framePing, 62), &clockFrame{
		sent: r.elapsed(), incarnation: r.cfg.Incarnation, startState: r.startState,
	}))
}

// pong responds to a ping that was sent at the given time.
func (r *Replica) pong(to topology.NodeID, sent time.Duration) {
	kind := framePong
	f := clockFrame{
		pong: true, sent: sent, wall: r.env.Clock.Now(), incarnation: r.cfg.Incarnation, startState: r.startState,
		lowOnDisk: r.space != SpaceOK, drained: r.conditions().Any(leadership.Avoids) || r.nodeStalled(),
	}

	switch t := r.time.Get(); {
	case !r.isServed(): // the peer may run an older release, which knows no other kind
	case r.shutdown.requested:
		kind = frameStoppingPong
	case t.Source == clocks.Majority:
		kind = frameConfirmedPong
		f.confirmed = true
		f.correction = int64(timeOf(t.Offset+r.elapsed()) - f.wall)
	}
	r.send(to, r.coder.Append(startFrameOf(r.member, kind, 62), &f))
}

// receiveClock responds to a ping, or measures the sender's clock from a pong.
func (r *Replica) receiveClock(sender topology.MemberID, f clockFrame) {
	from := sender.Node()
	r.checkStartState(sender, f.incarnation, f.startState)
	if sender < r.members.ID(from) {
		r.tellRemoved(sender)
	}

	if !f.pong && r.ignoresLeader() && r.lead.leader != 0 { // without a leader, a candidate may need this clock to campaign
		return // the leader must not count on a node that ignores it
	}
	if !f.pong {
		r.pong(from, f.sent)
		r.reportFitness(from)
		r.service.announceLeader(sender)
		return
	}

	r.peer(from).notePong(r.elapsed(), f.stopping)
	trip := r.elapsed() - f.sent
	r.cfg.Fitness.NotePong(from, trip)
	if trip < 0 || trip > r.cfg.MaxSkew {
		return // the round trip is too slow to be accurate, or an earlier incarnation sent the ping
	}

	offset := time.Duration(f.wall)*time.Millisecond + trip/2 - r.elapsed()
	r.env.Clocks.SetClock(from, clocks.Peer{
		Offset: offset, At: r.elapsed(), LowOnDisk: f.lowOnDisk, Drained: f.drained, Stopping: f.stopping,
		Confirmed: f.confirmed, Correction: time.Duration(f.correction) * time.Millisecond,
	})
	r.decideTime()
}

// reportFitness sends this node's measurements to a peer that has pinged it.
func (r *Replica) reportFitness(to topology.NodeID) {
	if report := r.cfg.Fitness.ReportFor(to); report != nil && r.isServed() { // an older release would reject the frame
		r.send(to, newFrame(frameFitness, report))
	}
}

// respondsToPings reports whether a node has responded to a ping within two election timeouts, which proves recent connectivity in both
// directions. Any other frame proves less: the link may be one-way, or the frame may have been delayed.
func (r *Replica) respondsToPings(p topology.NodeID) bool {
	c := r.env.Clocks.Clock(p)
	return c.At != 0 && !c.Exited && r.elapsed()-c.At < 2*r.electionTimeout()
}

// heard returns the time of the last contact with a peer: a frame to this replica, or a pong to any replica on this node. It is 0 if there
// was none.
func (r *Replica) heard(p topology.NodeID) time.Duration {
	return max(r.peer(p).heard, r.env.Clocks.Clock(p).At)
}

// isActive reports whether a node was heard from within two election timeouts. The local node is always active.
func (r *Replica) isActive(id topology.NodeID) bool {
	if id == r.cfg.Node {
		return true
	}
	heard := r.heard(id)
	return heard != 0 && r.elapsed()-heard < 2*r.electionTimeout()
}

// ownOffset returns the local equivalent of clocks.Peer.Offset. Subtracting it from a peer's offset gives how far the peer is ahead now,
// assuming that the peer's clock has not jumped since it was measured.
func (r *Replica) ownOffset() time.Duration {
	return time.Duration(r.env.Clock.Now())*time.Millisecond - r.elapsed()
}

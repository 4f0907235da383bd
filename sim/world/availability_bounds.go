package world

import (
	"cmp"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/control/controller"
	"sqsd/node/topology"
	"sqsd/sim/internal/event"
)

// Some excuses are consequences of faults that only the product's behavior shows: a split vote, a replica that lags, a node that waits for
// admission, a new leader. A bug could cause the same, so this file ties each of them to an injected fault and limits how long it counts.

// follows reports whether a fault, a lost frame or an admin command was in effect within some time before now.
func (c *causes) follows(within time.Duration) bool { return c.world.Now() <= c.disturbedAt+within }

// isInjected reports whether a fault was injected by the simulator and still concerns the cluster.
func (c *causes) isInjected(f *cause) bool {
	if f.what != downtime {
		return f.kind() != lagging
	}
	if !f.at.retired {
		return !f.at.open
	}
	return slices.ContainsFunc(c.world.groups(), func(g int) bool { return slices.ContainsFunc(f.at.ids, c.world.seen.Members.Of[g].IsVoter) })
}

// awaitsAdmission reports whether a running node still counts as down, because its peers have not admitted it and need not have.
func (c *causes) awaitsAdmission(p *process) bool {
	return !p.daemon.Peers.Admitted() && (c.follows(settling) || p.hasLostData() || p.retired)
}

// awaitsShutdown reports whether a node has been removed, but faults have kept the operator from learning that and stopping it.
func (c *causes) awaitsShutdown(p *process) bool {
	w := c.world
	id := p.metadata.Node
	isRemoved := w.seen.Registry.Latest.Is(id, controller.Removed)
	if w.seen.Registry.Latest.Version == 0 { // without a registry, every node has every shard
		isRemoved = p.wasReady && !slices.ContainsFunc(w.groups(), func(g int) bool { return w.seen.Members.Of[g].IsMember(id) })
	}
	return !w.plan.faultFree && !w.operator.isIdle() && isRemoved
}

// mayLag reports whether faults explain that a replica is behind. Once it has caught up, only another fault does.
func (c *causes) mayLag(p *process, shard int) bool {
	w := c.world
	lags := func(f *cause) bool { return f.kind() == lagging && f.at == p && f.shard == shard }
	return !w.plan.faultFree && w.Now() < max(c.latest[p.id-1], c.shards[shard].lastNoise)+catchingUp &&
		(c.follows(w.plan.failover()) || slices.ContainsFunc(c.lasting, lags))
}

// mayTakeOver reports whether a machine has a reason to become a shard's leader now. Once the cluster has settled, the previous leader must
// be stopping, drained or distant, or the machine must be one of the due leaders.
func (c *causes) mayTakeOver(p *process, shard int) bool {
	w := c.world
	s := &c.shards[shard]
	if len(s.leaders) == 0 || len(s.voters) == 0 || w.plan.link.Bandwidth > 0 { // a saturated link may move the leader
		return true
	}

	previous := s.leaders[len(s.leaders)-1].at
	settled := max(c.disturbedAt, c.votersSince(topology.ShardID(shard))) + settling
	hasLost := func(l leadership) bool { return l.at == p && l.to > max(settled, w.operator.undrainedAt[p]) }
	switch {
	case w.Now() <= settled, previous.stopping, previous.status(shard).Drained && !p.status(shard).Drained:
		return true
	case slices.ContainsFunc(s.leaders, hasLost): // a return without a new cause is flapping
		return false
	}

	// A probation can postpone these moves.
	return isTooFar(w, previous) || slices.Contains(dueLeaders(w, shard), p)
}

// noteCampaign records the terms with a second candidate. A campaign alone excuses nothing, or a late election would be its own excuse.
func (c *causes) noteCampaign(m event.RaftMessage) {
	switch s := &c.shards[m.Shard]; {
	case m.Kind != raftpb.MsgVote:
	case m.Term > s.term:
		s.term = m.Term
		s.candidate = m.Machine
	case m.Term == s.term && s.candidate != 0 && s.candidate != m.Machine:
		s.candidate = 0
		s.splitVotes = append(s.splitVotes, c.world.Now())
	}
}

// offer is a leader's request that a follower take over. If the follower has just failed, the leader waits for an election timeout.
type offer struct {
	to *process
	at time.Duration
}

func (c *causes) noteOffer(m event.RaftMessage) {
	if s := &c.shards[m.Shard]; m.Kind == raftpb.MsgTimeoutNow {
		s.offers = append(s.offers, offer{c.world.byNode(m.To.Node()), c.world.Now()})
	}
}

// hitsOffer reports whether a fault began at a follower just as it was offered leadership. Later, the leader must have noticed the fault.
func (s *search) hitsOffer(f *cause) bool {
	round := s.world.plan.electionRound()
	return slices.ContainsFunc(s.record.offers, func(o offer) bool {
		return f.involves(o.to) && (o.at-f.from).Abs() <= round && o.at <= s.to && s.from <= o.at+round
	})
}

// maxSplitVotes is how many split votes may prolong a failover.
const maxSplitVotes = 6

func (s *shardRecord) splitVotesIn(from, to time.Duration) int {
	first, _ := slices.BinarySearch(s.splitVotes, from)
	end, _ := slices.BinarySearch(s.splitVotes, to+1)
	return min(end-first, maxSplitVotes)
}

// electionRound is the longest randomized election timeout, which is what a split vote can cost.
func (p *Plan) electionRound() time.Duration {
	return 2 * time.Duration(p.cluster.electionTicks) * p.cluster.tick
}

// isCommitted reports whether the client has the result of a command in the log.
func (op *operation) isCommitted() bool { return op.At != nil && !op.At.Read }

// route is a shard and the node through which a request reaches it.
type route struct {
	shard int
	entry *process
}

func (c *causes) noteServed(op *operation) {
	if op.isCommitted() {
		r := route{int(op.At.Shard), op.node}
		c.served[r] = append(c.served[r], op)
	}
}

// recoveredAt returns an instant whose faults a route had overcome before a request, because it had served a later write.
// The margin covers a node that returns with a higher term, and deposes the leader only at their next contact.
func (c *causes) recoveredAt(r route, sent time.Duration) time.Duration {
	ops := c.served[r]
	i, _ := slices.BinarySearchFunc(ops, sent, func(op *operation, at time.Duration) int { return cmp.Compare(op.Return, int64(at)) })
	if i == 0 {
		return -longest
	}
	return time.Duration(ops[i-1].Call) - 3*c.world.plan.cluster.tick
}

// excusesUntil returns when a copy or cutover stops being an excuse: at its end, or once it has had the time for all its parts since the
// latest fault.
func (c *cutovers) excusesUntil(f cutover) time.Duration {
	p := &c.world.plan
	began := max(f.from, c.world.causes.disturbedAt+p.failover()+p.cluster.callTimeout)
	return min(f.to, began+p.handover()+time.Duration(f.parts+manyParts)*(p.promptness()+p.cluster.slowSplit))
}

package world

import (
	"cmp"
	"slices"
	"time"

	"sqsd/model/lists"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
)

// This file searches the fault record for what could have failed or delayed a request. The rules are those of G10 in
// docs/reference/guarantee-limits.md.
//
// Blind spots: only the bands of a sweep limit the rate of 503s during a failover. A long backlog of copies excuses a rejected Publish as
// long as it moves by one message in about two ticks. Any fault in its shard excuses a missing release. Transfers of move tasks may stall
// until the drain.

// inquiry is a request for which a cause is sought.
type inquiry struct {
	from, to time.Duration
	entry    *process // the node that it was sent to; nil if the load balancer had none
	balanced bool     // the load balancer chose that node
	resumes  bool     // an earlier success through its node ends a failover
	send     bool     // it needs disk space
	local    bool     // it waits for no transfer or cutover
	delay    bool     // any delay needs a cause, not only one as long as a failover
}

// failover is how long a shard may be unavailable after a fault. The manual guarantees two seconds for an election timeout of 0.75 s, and
// up to seven ticks more in an idle shard, on a fast network.
func (p *Plan) failover() time.Duration {
	c := &p.cluster
	return time.Duration(c.electionTicks)*c.tick*8/3 + idleTicks*c.tick + p.promptness()
}

const (
	// idleTicks is how much longer an idle shard may take to notice a fault.
	idleTicks = 7
	// balancerNotices is how long the load balancer may take to follow a change of readiness.
	balancerNotices = fastCheckEvery + checkEvery + 2*checkTimeout
	// partitionNoticed is how long a node that is partially partitioned may stay ready.
	partitionNoticed = beatTimeout + beatEvery + deferralNoticed
	// deferralNoticed is how long a node may take to find that a peer can serve more.
	deferralNoticed = 4 * time.Second
	// manyFrames is how many lost frames of a shard can make a request miss its timeout.
	manyFrames = 6
)

// find returns the excuse for a failure or delay in a shard, or "".
func (c *causes) find(shard int, q inquiry) Excuse {
	s := c.newSearch(shard, q)
	s.faults = slices.DeleteFunc(s.relevant(c.all), s.isHarmless)
	if s.hasOnlyShutdown() {
		s.faults = slices.DeleteFunc(s.faults, func(f *cause) bool { return f.what == shutdownCause })
		s.graceful = true
	}
	return firstExcuse(func(applies shardFault) bool { return applies(s) })
}

// search is an inquiry into one shard.
type search struct {
	inquiry
	world    *World
	shard    int
	record   *shardRecord
	horizon  time.Duration       // later faults are within the failover time
	since    time.Duration       // the same, or later if the shard has recovered
	sets     [][]topology.NodeID // the shard's voters in that time
	members  []*process          // their machines
	leaders  []*process
	faults   []*cause // the faults of the members, the entry node, and the links between them
	graceful bool     // see hasOnlyShutdown
	active   []*cause // the faults at the instant that lostQuorum examines
}

func (c *causes) newSearch(shard int, q inquiry) *search {
	w := c.world
	s := &search{inquiry: q, world: w, shard: shard, record: &c.shards[shard], since: q.from - w.plan.failover()}
	if q.entry == nil {
		s.since -= balancerNotices
	}
	for n := 0; n < s.record.splitVotesIn(s.since, q.to); n++ {
		s.since -= w.plan.electionRound()
	}
	s.horizon = s.since
	if q.resumes {
		s.since = max(s.since, c.recoveredAt(route{shard, q.entry}, q.from))
	}

	for i, v := range s.record.voters {
		if v.from <= q.to && (i+1 == len(s.record.voters) || s.record.voters[i+1].from >= s.since) {
			s.sets = append(s.sets, v.ids)
		}
	}
	if len(s.sets) == 0 && shard < w.plan.cluster.first() {
		s.sets = append(s.sets, w.plan.nodes())
	}
	s.members = lists.Map(slices.Concat(s.sets...), w.machineOf)

	for _, l := range s.record.leaders {
		if l.from <= q.to && l.to >= s.since {
			s.leaders = append(s.leaders, l.at)
		}
	}
	return s
}

// relevant returns the faults that concern the search.
func (s *search) relevant(all []*cause) (faults []*cause) {
	concerns := func(p *process) bool { return p == nil || p == s.entry || slices.Contains(s.members, p) }
	for _, f := range all {
		if f.from > s.to {
			break
		}
		switch {
		case !f.overlaps(s.horizon, s.to):
		case !(concerns(f.at) && concerns(f.peer)) && !s.disputesTime(f): // it hit other machines
		case f.kind() == controlPlane: // it affects no request
		case (f.kind() == lagging || f.kind() == ofShard) && f.shard != s.shard: // it hit another shard
		default:
			faults = append(faults, f)
		}
	}
	return faults
}

// disputesTime reports whether a fault is a disagreement between a sole voter's clock and the only other one that it can read.
func (s *search) disputesTime(f *cause) bool {
	if f.what != skewCause || len(s.members) != 1 || !f.involves(s.members[0]) {
		return false
	}
	return !slices.ContainsFunc(s.world.cluster(), func(p *process) bool {
		return !f.involves(p) && !slices.ContainsFunc(s.world.causes.all, func(c *cause) bool {
			return c.kind() == absent && c.involves(p) && (c.peer == nil || c.involves(s.members[0])) && c.overlaps(s.since, s.to)
		})
	})
}

// isHarmless reports whether a fault cannot affect this request. Tied settings, a sole voter's wait and clocks that stay apart only keep
// nodes from beginning to lead or serve.
func (s *search) isHarmless(f *cause) bool {
	switch f.what {
	case skewCause, tiedSettingsCause, peerWaitCause:
		return s.isSteady() && f.to > s.to && (f.what != skewCause || f.from < s.horizon) &&
			s.world.causes.recoveredAt(route{s.shard, s.entry}, s.from) > max(f.from, s.entry.startedAt, s.leaders[0].startedAt)
	}
	return f.what == slowTransferCause && s.local
}

// isSteady reports whether the request had a connected entry node and one leader.
func (s *search) isSteady() bool { return s.resumes && s.entry != nil && s.keptLeader() }

// hasOnlyShutdown reports whether nothing has happened but the graceful shutdown of one node, which may cost a quorum but no failover.
func (s *search) hasOnlyShutdown() bool {
	isOther := func(f *cause) bool {
		return f.at != s.faults[0].at || (f.what != shutdownCause && (!f.graceful || f.at == s.entry))
	}
	return len(s.faults) > 0 && s.resumes && s.entry != nil && !slices.ContainsFunc(s.faults, isOther) && len(s.lostFrames()) == 0
}

// isLatent reports whether nodes may yet act on a fault when they next exchange readings, so that a success does not show that it has
// ended. They change the leader, reject sends, or stop writing to a full disk.
func (s *search) isLatent(f *cause) bool {
	switch f.what {
	case lowDiskCause, fullDiskCause:
		return !s.isSteady() || s.send || (f.what == fullDiskCause && f.to >= s.since)
	case skewCause:
		return !s.isSteady() || f.to >= s.since
	}
	return false
}

// A request may meet several faults. Where two excuses would then apply, the earliest fault decides which is counted.

func (s *search) lacksQuorum() bool { return s.lostQuorum(nil, false) }

func (s *search) hasFaultyEntry() bool {
	i := slices.IndexFunc(s.faults, s.impairsEntry)
	return i >= 0 && !slices.ContainsFunc(s.faults[:i+1], s.slowsLeader)
}

func (s *search) needsLaggingReplica() bool {
	return !slices.ContainsFunc(s.faults, s.slowsLeader) && s.lostQuorum(nil, true)
}

// hasSlowLeader includes a leader that reaches its quorum only over slow links, which leads until it has transferred leadership.
func (s *search) hasSlowLeader() bool {
	isFar := func(leader *process) bool { return s.lostQuorum(leader, true) }
	return slices.ContainsFunc(s.faults, s.slowsLeader) || slices.ContainsFunc(s.leaders, isFar)
}

func (s *search) hasShardFault() bool {
	i := slices.IndexFunc(s.faults, func(f *cause) bool { return f.kind() == ofShard && (f.to >= s.since || !s.local) })
	return i >= 0 && !slices.ContainsFunc(s.faults[:i], s.startsFailover)
}

func (s *search) isFailingOver() bool  { return slices.ContainsFunc(s.faults, s.startsFailover) }
func (s *search) hasRecentFault() bool { return slices.ContainsFunc(s.faults, s.isRecent) }

func (s *search) startsFailover(f *cause) bool {
	return s.isRecent(f) && (s.entry == nil || f.changedIn(s.from-s.world.plan.failover(), s.to))
}

// isRecent reports whether a fault that can cause a failover began or ended within the failover time, as prolonged by split votes.
func (s *search) isRecent(f *cause) bool {
	isPlannedDowntime := s.world.plan.faultFree && f.what == downtime && f.from > 0 // not the cluster's start
	switch {
	case f.kind() == lagging: // a replica that catches up causes no election
		return false
	case s.graceful: // the only fault is a graceful shutdown, which transfers leadership first
		return false
	case isPlannedDowntime && (f.at != s.entry || s.balanced): // only a client that chose this node may notice
		return false
	case s.isBypassed(f): // the stalling node must have handed over by now
		return false
	case s.isBystander(f): // neither the request nor its leader needed that follower
		return false
	case f.changedIn(s.since, s.to): // the shard has not been seen to recover from it
		return true
	}
	// The shard has served a write since, but nodes may react to some faults later.
	return s.isLatent(f) && f.changedIn(s.horizon, s.to)
}

func (s *search) slowsLeader(f *cause) bool {
	return f.kind() == slow && slices.ContainsFunc(s.leaders, f.involves) && s.lasts(f)
}

// impairsEntry reports whether a fault hit the entry node, or its link to a leader.
func (s *search) impairsEntry(f *cause) bool {
	if !f.involves(s.entry) {
		return false
	}
	isOnPath := f.peer == nil || len(s.leaders) == 0 || slices.ContainsFunc(s.leaders, f.involves)
	return isOnPath && s.lasts(f) && !s.isAvoidable(f)
}

// lasts reports whether a fault counts for its whole duration, even if the shard has a quorum without it.
func (s *search) lasts(f *cause) bool {
	switch {
	case f.kind() == lagging, f.kind() == lowSpace: // these count only against the quorum
		return false
	case s.world.plan.faultFree && f.what == downtime: // it is graceful
		return false
	case f.what == slowLinkCause && s.keptLeader() && s.entry != nil && (s.entry == s.leaders[0] || !f.involves(s.entry)):
		return false // the request was not forwarded over that link
	}
	return f.overlaps(s.since, s.to) && !s.isBypassed(f)
}

// lostQuorum reports whether the shard, or a healthy leader if that is not nil, had no quorum at some instant. Faults that never
// coincided do not add up.
func (s *search) lostQuorum(leader *process, countsLag bool) bool {
	lostAt := func(at time.Duration) bool {
		s.active = s.active[:0]
		for _, f := range s.faults {
			if f.overlaps(at, at) && (f.kind() != lowSpace || s.send) && (f.kind() != lagging || countsLag) {
				s.active = append(s.active, f)
			}
		}
		return (leader == nil || !s.isImpaired(leader, nil)) &&
			slices.ContainsFunc(s.sets, func(voters []topology.NodeID) bool { return !s.hasQuorum(voters, leader) })
	}

	return lostAt(s.since) || slices.ContainsFunc(s.faults, func(f *cause) bool { return f.from > s.since && lostAt(f.from) })
}

// isBystander reports whether a fault hit only a follower that did not receive the request, while the leader stayed. If the quorum needed
// that follower, lacksQuorum applies.
func (s *search) isBystander(f *cause) bool {
	if !s.isSteady() || s.isLatent(f) || len(s.sets) != 1 || !slices.Contains(s.members, s.entry) || s.hitsOffer(f) {
		return false
	}
	isOther := func(p *process) bool { return p != nil && p != s.entry && p != s.leaders[0] }
	return isOther(f.at) || isOther(f.peer)
}

// keptLeader reports whether the shard had one leader throughout.
func (s *search) keptLeader() bool {
	return len(s.leaders) == 1 && slices.ContainsFunc(s.record.leaders, func(l leadership) bool { return l.from < s.since && l.to > s.to })
}

// isBypassed reports whether a fault is a stall of a machine that must no longer lead, and did not receive the request.
func (s *search) isBypassed(f *cause) bool {
	return f.isStall() && s.entry != nil && f.at != s.entry && s.world.causes.mustHaveYielded(f.at, s.since, s.to)
}

// isAvoidable reports whether the load balancer has had time to drop an entry node with a fault, and has a node that is not partitioned. A
// blocked link makes a node unready only while its other end leads, and a node that restarts must notice it again.
func (s *search) isAvoidable(f *cause) bool {
	w := s.world
	isNew := func(l leadership) bool {
		return f.peer != nil && (l.at == f.at || l.at == f.peer) && s.from < l.from+deferralNoticed+balancerNotices
	}
	began := f.from
	if f.peer != nil {
		began = max(began, s.entry.startedAt)
	}
	if !s.balanced || f.kind() == slow || s.from < began+partitionNoticed+balancerNotices || slices.ContainsFunc(s.record.leaders, isNew) {
		return false
	}

	cutOff := func(p *process) bool {
		return slices.ContainsFunc(w.causes.all, func(c *cause) bool {
			if c.kind() != absent || !c.overlaps(f.from, s.to) || !c.involves(p) {
				return false
			}
			return c.peer == nil || (c.at.open && c.peer.open) // a link counts only between running nodes
		})
	}
	return slices.ContainsFunc(w.cluster(), func(p *process) bool { return !cutOff(p) })
}

// hasQuorum reports whether a majority of some voters is free of faults and connected: to each other, or to a leader if that is not nil.
func (s *search) hasQuorum(voters []topology.NodeID, leader *process) bool {
	var healthy []*process
	for _, id := range voters {
		if p := s.world.machineOf(id); p != nil && (len(p.ids) == 0 || p.ids[len(p.ids)-1] == id) && !s.isImpaired(p, nil) {
			healthy = append(healthy, p)
		}
	}

	majority := check.Quorum(len(voters))
	if leader != nil {
		return len(slices.DeleteFunc(healthy, func(p *process) bool { return s.isImpaired(leader, p) })) >= majority
	}
	return s.hasClique(healthy, majority)
}

// hasClique reports whether n of some machines are connected to each other.
func (s *search) hasClique(machines []*process, n int) bool {
	if n == 0 || len(machines) < n {
		return n == 0
	}
	first, rest := machines[0], machines[1:]
	connected := slices.DeleteFunc(slices.Clone(rest), func(p *process) bool { return s.isImpaired(first, p) })
	return s.hasClique(connected, n-1) || s.hasClique(rest, n)
}

// isImpaired reports whether a machine has a fault, or its link to q if that is not nil.
func (s *search) isImpaired(p, q *process) bool {
	return slices.ContainsFunc(s.active, func(f *cause) bool { return (f.at == p && f.peer == q) || (f.at == q && f.peer == p) })
}

// lostFrames returns the losses on links without a fault. A brief delay, as behind the nodes' own traffic, fails nothing.
func (s *search) lostFrames() []lostFrame {
	byTime := func(f lostFrame, at time.Duration) int { return cmp.Compare(f.at, at) }
	first, _ := slices.BinarySearchFunc(s.record.lost, s.since-maxFrameDelay, byTime)

	var lost []lostFrame
	for _, f := range s.record.lost[first:] {
		if f.at > s.to {
			break
		}
		if isBrief := f.until > f.at && f.until-f.at < s.world.plan.cluster.tick/2; f.until >= s.since && (!isBrief || s.delay) {
			lost = append(lost, f)
		}
	}
	return lost
}

// hasLostFrames applies to any loss for a delay of some ticks. To fail a request, losses must hit the request itself, or be many.
func (s *search) hasLostFrames() bool {
	during := 0
	return slices.ContainsFunc(s.lostFrames(), func(f lostFrame) bool {
		if f.until >= s.from {
			during++
		}
		isAtEntry := s.entry != nil && (f.from == s.entry.id || f.to == s.entry.id)
		switch {
		case during >= manyFrames: // the retransmissions add up
			return true
		case f.until >= s.from && f.request && isAtEntry: // it may have carried this request or its response
			return true
		}
		return s.delay && f.until >= s.from-3*s.world.plan.cluster.tick
	})
}

func (s *search) electedAfterLoss() bool {
	return (s.entry == nil || !s.keptLeader()) && len(s.lostFrames()) > 0
}

// maxFrameDelay bounds how long a link without a fault delays a frame.
const maxFrameDelay = 10 * time.Second

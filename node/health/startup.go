package health

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"sqsd/node"
	"sqsd/node/codec"
	"sqsd/node/controller"
)

// reclaimTime is how long a lack of disk space may be the catch-up's own doing. Deleted data returns its space within about a minute.
const reclaimTime = 2 * time.Minute

// Startup follows a node from its start until its groups can count on it again, so that a rollout may stop the next node.
type Startup struct {
	from      Source
	formerIDs []node.NodeID
	// targets has what each group had applied at the previous check. Under load a follower never has the very latest entry.
	targets map[node.ShardID]uint64
	// lowUntil and fullUntil are when the node stops waiting for space, if its disk stays low or full. A disk that has been full since the
	// start gets no time.
	lowUntil, fullUntil time.Duration
	// pausedUntil is when the node stops waiting for a peer's paused copy, or for a removal. It is 0 until either is observed.
	pausedUntil     time.Duration
	leaving, outage bool
	// mostWereStarting means that the previous survey had responses from a majority, all of which were starting.
	mostWereStarting bool
}

// NewStartup returns the Startup of the node from.Self, which may have rejoined under a new ID.
func NewStartup(from Source, formerIDs ...node.NodeID) *Startup {
	return &Startup{from: from, formerIDs: formerIDs, targets: map[node.ShardID]uint64{}, lowUntil: from.Runtime.Elapsed() + reclaimTime}
}

// ObserveDisk records the node's disk space, and whether it is leaving in order to rejoin with an empty disk. It must precede each Check.
func (u *Startup) ObserveDisk(space node.Space, leaving bool) {
	u.leaving = leaving
	until := u.from.Runtime.Elapsed() + reclaimTime
	if space == node.SpaceOK {
		u.lowUntil = until
	}
	if space != node.SpaceFull {
		u.fullUntil = until
	}
}

// Reset forgets the previous check, so that the next one tolerates no lag.
func (u *Startup) Reset() { clear(u.targets) }

// FoundOutage reports whether no shard had a quorum in the latest survey.
func (u *Startup) FoundOutage() bool { return u.outage }

// Check surveys the cluster once, and describes the groups that still wait for the node, or returns "". mayProgress is false if none
// has a leader to catch up with. The time between two checks is the lag that the second one tolerates.
func (u *Startup) Check(ctx context.Context) (pending string, mayProgress bool) {
	now := u.from.Runtime.Elapsed()
	if now >= u.fullUntil && !u.leaving { // it stores no entries, and the rollout may be what brings larger disks
		return "", false
	}
	s := u.from.survey(ctx, sorted(u.from.Known(), []node.NodeID{u.from.Self}), u.targets)
	u.Reset()
	u.outage = s.isOutage()
	isColdStart := u.detectColdStart(s)
	for _, g := range s.groups {
		if g.knowsCommitted() {
			u.targets[g.Shard] = g.latest()
		}
	}
	if !s.responds(s.self) || s.nodes[s.self].Partial {
		return "its replicas have not responded", true
	}
	if u.leaving { // which may need an absent peer
		return "it is leaving the cluster to rejoin with an empty data directory", len(s.silent(s.members)) == 0 || s.lacksEvidence()
	}
	groups := s.waitingFor(s.self)
	if slices.ContainsFunc(groups, func(g *group) bool { return g.Members().IsMember(s.self) }) {
		u.lowUntil = now + reclaimTime // a low disk excuses only a missing replica, and this one may yet be dropped
	}
	needed, paused := s.neededCopy()
	if needed == "" {
		needed, paused = s.pendingRemoval(u.formerIDs)
	}
	if u.pausedUntil = cmp.Or(u.pausedUntil, now+reclaimTime); !paused {
		u.pausedUntil = 0
	}
	if len(groups) == 0 {
		if paused && now >= u.pausedUntil {
			return "", false
		}
		return needed, needed != ""
	}
	if now >= u.lowUntil || isColdStart {
		return "", false
	}
	shown := groups[max(0, slices.IndexFunc(groups, func(g *group) bool { return g.progress(s.self) != "" }))]
	if pending = shown.withProgress(shown.Shard.Name(), s.self); len(groups) > 1 {
		pending += fmt.Sprintf(" and %d more", len(groups)-1)
	}
	return pending, s.lacksEvidence() || slices.ContainsFunc(groups, func(g *group) bool { return g.Leader != 0 })
}

// neededCopy describes a peer's replacement of its replica that leaves one of this node's groups no voter to spare, or returns "". A
// rollout would stop the other voter next. That one must be ready, so that a load balancer keeps a node and a cold start completes.
// paused is true if no such copy can advance now, for example because the peer lacks disk space or is not a learner yet.
func (s *Survey) neededCopy() (needed string, paused bool) {
	isReady := func(id node.NodeID) bool {
		return id != s.self && s.responds(id) && !s.nodes[id].Starting && !s.nodes[id].Stopping
	}
	for _, g := range s.groups {
		if len(g.Voters) != 2 || !s.responds(g.Leader) || !g.Members().IsVoter(s.self) || !slices.ContainsFunc(g.Voters, isReady) {
			continue
		}
		for _, id := range s.responders() {
			if g.Members().IsVoter(id) || !s.isReplacing(g, id) || !s.registry.Node(id).Replicated || !s.areConnected(g.Leader, id) {
				continue
			}
			needed = g.withProgress(fmt.Sprintf("%s waits for the copy to node %d", g.Shard.Name(), id), id)
			// A starting node limits its own wait for disk space.
			if n := s.nodes[id]; g.isLed() && (n.Starting || g.Members().IsLearner(id) && !n.LowDisk && !n.Crowded) {
				return needed, false
			}
		}
	}
	return needed, needed != ""
}

// pendingRemoval describes a group in which this node votes beside a former ID that it is about to remove. Until then, that ID enlarges
// the quorum, and the group has no voter to spare.
func (s *Survey) pendingRemoval(formerIDs []node.NodeID) (pending string, found bool) {
	self := s.registry.Node(s.self)
	for _, id := range s.silent(formerIDs) {
		if n := s.registry.Node(id); n == nil || self == nil || n.Address != self.Address || !s.works(s.group(s.registry.Home())) {
			continue
		}
		for _, g := range s.groups {
			if g.isLed() && g.Members().IsVoter(s.self) && g.Members().IsVoter(id) {
				return fmt.Sprintf("%s waits for the removal of this node's former ID %d", g.Shard.Name(), id), true
			}
		}
	}
	return "", false
}

// works reports whether a group has a leader, or can elect one.
func (s *Survey) works(g *group) bool { return g.Leader != 0 || !s.lacksQuorum(g) }

func (s *Survey) isOutage() bool { return !slices.ContainsFunc(s.groups[:len(s.view.Shards)], s.works) }

// detectColdStart reports whether every node has just started and is behind in some group. That is no rollout, and if they all waited, a
// load balancer would have no node for the healthy shards. A node that is down does not count, but a slow one may be serving. It may also
// never respond, so a majority suffices in two consecutive surveys: no rollout restarts that many nodes at once.
func (u *Startup) detectColdStart(s *Survey) bool {
	canServe := func(id node.NodeID) bool { return !s.nodes[id].Starting || len(s.waitingFor(id)) == 0 }
	areStarting := len(s.nodes) > 1 && !slices.ContainsFunc(s.responders(), canServe)
	before := u.mostWereStarting
	u.mostWereStarting = areStarting && 2*len(s.nodes) > len(s.members)
	return areStarting && !s.lacksEvidence() || before && u.mostWereStarting
}

func (s *Survey) waitingFor(id node.NodeID) []*group {
	return slices.DeleteFunc(slices.Clone(s.groups), func(g *group) bool { return !s.waitsFor(g, id) })
}

// waitsFor reports whether a group cannot count on a responder yet, but will without an operator's help.
func (s *Survey) waitsFor(g *group, id node.NodeID) bool {
	own := g.replicas[id]
	switch {
	case !g.Members().IsVoter(id):
		return s.isReplacing(g, id) || !g.isLed() && s.lacksEvidence()
	case g.isLed():
		return !g.isCaughtUp(id)
	case own.Leader == 0:
		return !s.lacksQuorum(g)
	case s.responds(own.Leader) && s.nodes[own.Leader].Partial && g.Shard != node.ControlShard && g.Format < codec.FormatRegistry:
		return false // release 0.1.0 does not report its position
	}
	return own.Leader != id // a new leader has the whole log, even if its quorum is still catching up
}

// lacksEvidence reports whether a connected peer has not reported its replicas in time. Without a registry, it may be too old to do so.
func (s *Survey) lacksEvidence() bool {
	isMissing := func(id node.NodeID) bool {
		return s.registry.Is(id, controller.Active) && (!s.responds(id) || s.nodes[id].Partial)
	}
	return slices.ContainsFunc(s.nodes[s.self].Reaches, isMissing)
}

// isReplacing reports whether a group lacks a voter until a responder's replica is copied: the node is its learner, is new, or has dropped
// its replica to make space for a snapshot.
func (s *Survey) isReplacing(g *group, id node.NodeID) bool {
	// A copy that lacks a quorum must not keep the node from serving other shards. In an outage there are none.
	isExcused := (!s.works(g) || !s.works(s.group(s.registry.Home()))) && !s.isOutage()
	if !s.registry.Is(id, controller.Active) || isExcused {
		return false
	}
	if g.Members().IsLearner(id) {
		return len(filter(g.Voters, s.responds)) < g.wanted
	}
	self := s.registry.Node(id)
	isOther := func(member node.NodeID) bool { // than this node before it was rebuilt
		n := s.registry.Node(member)
		return s.responds(member) || n == nil || n.Address != self.Address
	}
	return (!self.Replicated || g.Members().WasRemoved(id)) && len(filter(g.Voters, isOther)) < g.wanted &&
		!slices.ContainsFunc(s.silent(g.Learners), isOther)
}

package verdict

import (
	"fmt"
	"slices"
	"strings"

	"sqsd/node/control/controller"
	"sqsd/node/control/survey"
	"sqsd/node/topology"
)

// WhyNeeded returns why a group cannot do without some nodes, or "" if it can. The view must be detailed.
func WhyNeeded(v *survey.View, g *survey.Group, stopped ...topology.NodeID) string {
	if !slices.ContainsFunc(stopped, func(id topology.NodeID) bool { return mayBeMember(v, g, id) }) {
		return ""
	}

	var remaining []topology.NodeID
	var faults []string
	for _, id := range slices.Concat(g.Voters, g.Learners) {
		switch fault := fault(v, g, id); {
		case slices.Contains(stopped, id):
		case fault == "":
			remaining = append(remaining, id)
			if g.Members().IsLearner(id) {
				faults = append(faults, fmt.Sprintf("; node %d is still receiving its replica%s", id, g.Progress(id)))
			}
		default:
			faults = append(faults, fmt.Sprintf("; node %d %s", id, fault))
		}
	}

	voting := survey.Filter(remaining, g.Members().IsVoter)
	reason := ""
	switch needed := topology.Quorum(len(g.Voters)); {
	case !g.IsLed():
		reason = "no leader has responded"
	case len(g.Voters) == 1 && slices.Contains(stopped, g.Leader):
		reason = fmt.Sprintf("node %d has the only voting replica", g.Leader)
	case len(voting) < needed:
		reason = fmt.Sprintf("%d of %d voters would remain, and a quorum is %d", len(voting), len(g.Voters), needed)
	case !canElect(v, g.Voters, remaining):
		reason = "the remaining voters cannot reach each other"
	case slices.ContainsFunc(nextVoters(v, g), func(voters []topology.NodeID) bool { return !canElect(v, voters, remaining) }):
		reason = "a membership change is in progress, after which no quorum would remain"
	default:
		return ""
	}
	return reason + strings.Join(faults, "")
}

// mayBeMember reports whether a group may count on a node. Unless a quorum confirms the leader's membership, only the node itself can rule
// that out. Without a leader for the registry not even the node can: a version that no responder has may have added a group.
func mayBeMember(v *survey.View, g *survey.Group, id topology.NodeID) bool {
	if g.IsLed() && topology.HasQuorum(g.Voters, g.IsCaughtUp) {
		return g.Members().IsMember(id)
	}
	if !g.IsLed() && g.Shard == v.Registry.Home() && !v.Registry.Is(id, controller.Removed) {
		return true
	}

	_, hasReplica := g.Replicas[id]
	return hasReplica || slices.Contains(g.Electors(), id) || g.Members().IsLearner(id) || !v.IsVerified(id) ||
		slices.Contains(v.Reports[id].Leaderless, g.Shard)
}

// fault returns why a member would not count toward a group's quorum, or "". A learner may lag: it votes only once it has caught up.
func fault(v *survey.View, g *survey.Group, id topology.NodeID) string {
	switch n := v.Reports[id]; {
	case n == nil:
		return "is not responding"
	case n.Incomplete:
		return "has not reported its replicas"
	case n.Stopping:
		return "is shutting down"
	case n.DiskStall > 0:
		return "has a stalled disk"
	case n.LowDisk:
		return "is low on disk space"
	case g.IsLed() && g.Members().IsVoter(id) && !g.IsCaughtUp(id):
		return "has not caught up" + g.Progress(id)
	}
	return ""
}

// canElect reports whether one of the remaining voters is connected to a quorum of them.
func canElect(v *survey.View, voters, remaining []topology.NodeID) bool {
	return slices.ContainsFunc(remaining, func(leader topology.NodeID) bool {
		follows := func(id topology.NodeID) bool { return slices.Contains(remaining, id) && v.AreConnected(leader, id) }
		return slices.Contains(voters, leader) && topology.HasQuorum(voters, follows)
	})
}

// nextVoters returns the sets of voters that a group may have after its next membership change, which may be in its log already.
func nextVoters(v *survey.View, g *survey.Group) (sets [][]topology.NodeID) {
	for _, id := range g.Learners {
		sets = append(sets, append(slices.Clone(g.Voters), id))
	}

	if len(g.Voters) <= g.Wanted() {
		return sets
	}

	surplus := survey.Filter(g.Voters, func(id topology.NodeID) bool { return !v.Registry.Is(id, controller.Active) })
	if len(surplus) == 0 {
		surplus = g.Voters
	}
	for _, dropped := range surplus {
		sets = append(sets, survey.Filter(g.Voters, func(id topology.NodeID) bool { return id != dropped }))
	}
	return sets
}

package health

import (
	"fmt"
	"slices"
	"strings"

	"sqsd/node"
	"sqsd/node/controller"
	"sqsd/node/topology"
)

// StopVerdict says whether some nodes can be stopped together without costing any group its quorum. It is part of the admin API.
type StopVerdict struct {
	Nodes    []node.NodeID `json:"nodes"`
	Safe     bool          `json:"safe"`
	Blockers []Blocker     `json:"blockers"`
}

// Blocker is the reason why some groups need the nodes.
type Blocker struct {
	Shards []node.ShardID `json:"shards"` // may include the control group
	Reason string         `json:"reason"`
}

// SafeToStop decides whether some nodes can be stopped now. It fails if one of them has never been part of the cluster.
func (s *Survey) SafeToStop(ids ...node.NodeID) (StopVerdict, error) {
	v := StopVerdict{Nodes: sorted(ids)}
	for _, id := range v.Nodes {
		if !slices.Contains(s.members, id) && s.registry.Node(id) == nil {
			return v, fmt.Errorf("there is no node %d in this cluster: its nodes are %v", id, s.members)
		}
	}
	for _, g := range s.groups {
		reason := s.whyNeeded(g, v.Nodes)
		if i := slices.IndexFunc(v.Blockers, func(b Blocker) bool { return b.Reason == reason }); i >= 0 {
			v.Blockers[i].Shards = append(v.Blockers[i].Shards, g.Shard)
		} else if reason != "" {
			v.Blockers = append(v.Blockers, Blocker{[]node.ShardID{g.Shard}, reason})
		}
	}
	v.Safe = len(v.Blockers) == 0
	return v, nil
}

// whyNeeded returns why a group cannot do without some nodes, or "" if it can.
func (s *Survey) whyNeeded(g *group, stopped []node.NodeID) string {
	if !slices.ContainsFunc(stopped, func(id node.NodeID) bool { return s.mayBeMember(g, id) }) {
		return ""
	}
	var remaining []node.NodeID
	var faults []string
	for _, id := range slices.Concat(g.Voters, g.Learners) {
		switch fault := s.fault(g, id); {
		case slices.Contains(stopped, id):
		case fault == "":
			remaining = append(remaining, id)
			if g.Members().IsLearner(id) {
				faults = append(faults, g.withProgress(fmt.Sprintf("; node %d is still receiving its replica", id), id))
			}
		default:
			faults = append(faults, fmt.Sprintf("; node %d %s", id, fault))
		}
	}
	voting := filter(remaining, g.Members().IsVoter)
	reason := ""
	switch needed := topology.Quorum(len(g.Voters)); {
	case !g.isLed():
		reason = "no leader has responded"
	case len(g.Voters) == 1 && slices.Contains(stopped, g.Leader):
		reason = fmt.Sprintf("node %d has the only voting replica", g.Leader)
	case len(voting) < needed:
		reason = fmt.Sprintf("%d of %d voters would remain, and a quorum is %d", len(voting), len(g.Voters), needed)
	case !s.canElect(g.Voters, remaining):
		reason = "the remaining voters cannot reach each other"
	case slices.ContainsFunc(s.nextVoters(g), func(voters []node.NodeID) bool { return !s.canElect(voters, remaining) }):
		reason = "a membership change is in progress, after which no quorum would remain"
	default:
		return ""
	}
	return reason + strings.Join(faults, "")
}

// mayBeMember reports whether a group may count on a node. Unless a quorum confirms the leader's membership, only the node itself can rule
// that out. Without a leader for the registry not even the node can: a version that no responder has may have added a group.
func (s *Survey) mayBeMember(g *group, id node.NodeID) bool {
	if g.isLed() && topology.HasQuorum(g.Voters, g.isCaughtUp) {
		return g.Members().IsMember(id)
	}
	if !g.isLed() && g.Shard == s.registry.Home() && !s.registry.Is(id, controller.Removed) {
		return true
	}
	_, hasReplica := g.replicas[id]
	return hasReplica || slices.Contains(s.votersOf(g), id) || g.Members().IsLearner(id) || !s.responds(id) || s.nodes[id].Partial ||
		slices.Contains(s.nodes[id].Leaderless, g.Shard)
}

// fault returns why a member would not count toward a group's quorum, or "". A learner may lag: it votes only once it has caught up.
func (s *Survey) fault(g *group, id node.NodeID) string {
	switch n := s.nodes[id]; {
	case n == nil:
		return "is not responding"
	case n.Partial:
		return "has not reported its replicas"
	case n.Stopping:
		return "is shutting down"
	case n.LowDisk:
		return "is low on disk space"
	case g.isLed() && g.Members().IsVoter(id) && !g.isCaughtUp(id):
		return g.withProgress("has not caught up", id)
	}
	return ""
}

// canElect reports whether one of the remaining voters is connected to a quorum of them.
func (s *Survey) canElect(voters, remaining []node.NodeID) bool {
	return slices.ContainsFunc(remaining, func(leader node.NodeID) bool {
		follows := func(id node.NodeID) bool { return slices.Contains(remaining, id) && s.areConnected(leader, id) }
		return slices.Contains(voters, leader) && topology.HasQuorum(voters, follows)
	})
}

// nextVoters returns the sets of voters that a group may have after its next membership change, which may be in its log already.
func (s *Survey) nextVoters(g *group) (sets [][]node.NodeID) {
	for _, id := range g.Learners {
		sets = append(sets, append(slices.Clone(g.Voters), id))
	}
	if len(g.Voters) <= g.wanted {
		return sets
	}
	surplus := filter(g.Voters, func(id node.NodeID) bool { return !s.registry.Is(id, controller.Active) })
	if len(surplus) == 0 {
		surplus = g.Voters
	}
	for _, dropped := range surplus {
		sets = append(sets, filter(g.Voters, func(id node.NodeID) bool { return id != dropped }))
	}
	return sets
}

package health

import (
	"fmt"
	"slices"

	"sqsd/node/control/survey"
	"sqsd/node/control/verdict"
	"sqsd/node/topology"
)

// StopVerdict says whether some nodes can be stopped together without costing any group its quorum. It is part of the admin API.
type StopVerdict struct {
	Nodes    []topology.NodeID `json:"nodes"`
	Safe     bool              `json:"safe"`
	Blockers []Blocker         `json:"blockers"`
}

// Blocker is the reason why some groups need the nodes.
type Blocker struct {
	Shards []topology.ShardID `json:"shards"` // may include the control group
	Reason string             `json:"reason"`
}

// SafeToStop decides whether some nodes can be stopped now. It fails if one of them has never been part of the cluster.
func (s *Survey) SafeToStop(ids ...topology.NodeID) (StopVerdict, error) {
	v := StopVerdict{Nodes: survey.Union(ids)}
	for _, id := range v.Nodes {
		if !slices.Contains(s.view.Members, id) && s.view.Registry.Node(id) == nil {
			return v, fmt.Errorf("there is no node %d in this cluster: its nodes are %v", id, s.view.Members)
		}
	}

	for _, g := range s.view.Groups {
		reason := verdict.WhyNeeded(s.view, g, v.Nodes...)
		if i := slices.IndexFunc(v.Blockers, func(b Blocker) bool { return b.Reason == reason }); i >= 0 {
			v.Blockers[i].Shards = append(v.Blockers[i].Shards, g.Shard)
		} else if reason != "" {
			v.Blockers = append(v.Blockers, Blocker{[]topology.ShardID{g.Shard}, reason})
		}
	}
	v.Safe = len(v.Blockers) == 0
	return v, nil
}

package controller

import (
	"testing"
	"time"

	"sqsd/node/replica"
	"sqsd/node/topology"
)

func TestNewNodeTakesTheVoteOfItsPredecessor(t *testing.T) {
	learner := func(copied float64) func(*Registry, *ClusterView) {
		return func(_ *Registry, now *ClusterView) {
			v := &now.Shards[0]
			v.Voters, v.Learners, v.Moves = v.Voters[:3], v.Voters[3:], []replica.ReplicaMove{{From: 1, To: 4, Copied: copied}}
		}
	}
	for name, c := range map[string]struct {
		change   func(*Registry, *ClusterView)
		replaces bool
	}{
		"a new disk":               {func(*Registry, *ClusterView) {}, true},
		"an older node has moved":  {func(r *Registry, _ *ClusterView) { r.Node(4).Replicated = true }, false},
		"the predecessor responds": {func(_ *Registry, now *ClusterView) { now.Nodes[3] = &Self{Address: "d"} }, false},
		"the successor is down":    {func(_ *Registry, now *ClusterView) { delete(now.Nodes, 4) }, false},
		"it is no member yet":      {func(_ *Registry, now *ClusterView) { now.Shards[0].Voters = []topology.NodeID{1, 2, 3} }, false},
		"it awaits its snapshot":   {learner(0.5), false},
		"it has its snapshot":      {learner(1), true},
	} {
		r, now := &Registry{Version: 1}, NewClusterView(1)
		for i, address := range []string{"a", "b", "c", "c"} {
			n := Node{ID: topology.NodeID(i + 1), State: Active, Started: true, Replicated: i < 3, Self: Self{Address: address}}
			r.Nodes, now.Nodes[n.ID] = append(r.Nodes, n), &n.Self
		}
		delete(now.Nodes, 3)
		now.Shards[0] = ShardView{Leader: 1, Reporter: 1, Voters: []topology.NodeID{1, 2, 3, 4}}
		c.change(r, now)
		r.Reconcile(now, nil)
		if now.Nodes[4] == nil && r.Node(4).Replicated {
			t.Errorf("%s: it is no longer new, and so would never replace its predecessor", name)
		}
		downtime := func(id topology.NodeID) time.Duration {
			if now.Nodes[id] == nil {
				return time.Second
			}
			return 0
		}
		next, found := NextChange(r, now, downtime, time.Hour)
		if removes := found && next.Kind == replica.RemoveMember; removes != c.replaces ||
			(removes && (next.Member != 3 || r.Node(4).Replicated)) {
			t.Errorf("%s: the next change is %+v, and the new node is %+v", name, next, r.Node(4))
		}
	}
}

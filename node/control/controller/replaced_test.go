package controller

import (
	"slices"
	"testing"
	"time"

	"sqsd/node/topology"
)

// survivedCluster has seven registered nodes, of which the first few respond, and one shard on the first three.
func survivedCluster(up topology.NodeID) (*Registry, *ClusterView, func(topology.NodeID) time.Duration) {
	r, now := &Registry{}, NewClusterView(1)
	for id := topology.NodeID(1); id <= 7; id++ {
		r.Nodes = append(r.Nodes, Node{ID: id, State: Active, Started: true, Self: Self{Replicas: 3}})
		if id <= up {
			now.Nodes[id] = &Self{Replicas: 3}
		} else {
			now.Down = append(now.Down, id)
		}
	}
	now.Observe(ShardView{Leader: 1, Voters: []topology.NodeID{1, 2, 3}, Reporter: 1})
	return r, now, func(id topology.NodeID) time.Duration {
		if slices.Contains(now.Down, id) {
			return time.Hour
		}
		return 0
	}
}

func TestNodeIsReplacedOnlyWhenTheClusterDoesWithoutIt(t *testing.T) {
	for name, c := range map[string]struct {
		change       func(*ClusterView)
		replaceAfter time.Duration
		want         bool
	}{
		"down and empty":          {func(*ClusterView) {}, time.Minute, true},
		"within the grace period": {func(*ClusterView) {}, 2 * time.Hour, false},
		"still has a replica":     {func(v *ClusterView) { v.Shards[0].Learners = []topology.NodeID{7} }, time.Minute, false},
		"a shard has no leader":   {func(v *ClusterView) { v.Shards[0].Leader = 0 }, time.Minute, false},
		"only two nodes are up":   {func(v *ClusterView) { delete(v.Nodes, 3) }, time.Minute, false},
	} {
		r, now, downtime := survivedCluster(3)
		c.change(now)
		r.RecordReplacements(now, downtime, c.replaceAfter)
		if got := r.IsReplaced(7); got != c.want {
			t.Errorf("%s: replaced is %t", name, got)
		}
	}
}

func TestReplacedNodeCountsAgainWhenItReturns(t *testing.T) {
	r, now, downtime := survivedCluster(3)
	r.RecordReplacements(now, downtime, time.Minute)
	_, now, downtime = survivedCluster(4)
	if changed := r.RecordReplacements(now, downtime, time.Minute); !changed || r.ActiveNodes() != 4 {
		t.Errorf("changed is %t, and %d nodes count, want 4", changed, r.ActiveNodes())
	}
}

func TestReplacedNodesDoNotBlockRebalancing(t *testing.T) {
	r, now, downtime := survivedCluster(4)
	r.Nodes, now.Down = append(r.Nodes, Node{ID: 8, State: Active, Started: true}), append(now.Down, 8)
	now.Shards = append(now.Shards, ShardView{Shard: 1, Leader: 1, Voters: []topology.NodeID{1, 2, 3}, Reporter: 1})
	r.RecordReplacements(now, downtime, time.Minute)
	if next, found := NextChange(r, now, downtime, time.Minute); !found || next.Member.Node() != 4 {
		t.Errorf("the next change is %+v, want a replica for node 4", next)
	}
}

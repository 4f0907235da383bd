package controller

import (
	"slices"
	"testing"
	"time"

	"sqsd/node/codec"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// clusterIn returns a healthy cluster with one node for each zone that is given, and one shard on the first three nodes.
func clusterIn(zones string, replicas int) (*Registry, *ClusterView) {
	r, now := &Registry{}, NewClusterView(1)
	for i, zone := range zones {
		n := Node{ID: topology.NodeID(i + 1), State: Active, Started: true, Self: Self{Zone: string(zone), Replicas: replicas}}
		r.Nodes, now.Nodes[n.ID], now.Formats[n.ID] = append(r.Nodes, n), &n.Self, codec.ServedFormat
	}
	now.Observe(ShardView{Leader: 1, Voters: []topology.NodeID{1, 2, 3}, Format: codec.ServedFormat, Reporter: 1})
	return r, now
}

func TestControlGroupCreationConditions(t *testing.T) {
	for _, c := range []struct {
		name, zones string
		replicas    int
		want        []topology.NodeID
	}{
		{"five nodes", "aaaaa", 3, []topology.NodeID{1, 2, 3, 4, 5}},
		{"it spans the zones", "aaaabbc", 3, []topology.NodeID{1, 2, 5, 6, 7}},
		{"four nodes", "aaaa", 3, nil},
		{"shard 0 has five voters", "aaaaaa", 5, nil},
		{"all nodes have shard 0", "aaaaa", 0, nil},
	} {
		r, now := clusterIn(c.zones, c.replicas)
		if r.Reconcile(now, nil); !slices.Equal(r.Control, c.want) {
			t.Errorf("%s: the voters are %v, want %v", c.name, r.Control, c.want)
		}
	}
}

func TestFifthNodeIsReadyOnceTheControlGroupHasALeader(t *testing.T) {
	r, now := clusterIn("aaaaa", 3)
	if r.Reconcile(now, nil); r.Node(5).Replicated {
		t.Error("the node is ready before the group has started")
	}
	now.Control = &ShardView{Shard: topology.ControlShard, Leader: 2, Voters: r.Control, Reporter: 2}
	if r.Reconcile(now, nil); !r.Node(5).Replicated {
		t.Error("the node is not ready")
	}
}

func TestControlGroupVotersFollowMembership(t *testing.T) {
	const replaceAfter = time.Minute
	for _, c := range []struct {
		name, zones string
		down        time.Duration // of node 4
		leaves      bool          // node 5
		want        []topology.NodeID
	}{
		{"a restart changes nothing", "aaaaaa", time.Second, false, []topology.NodeID{1, 2, 3, 4, 5}},
		{"a lost voter is replaced", "aaaaaa", replaceAfter, false, []topology.NodeID{1, 2, 3, 5, 6}},
		{"or dropped if no node can replace it", "aaaaa", replaceAfter, false, []topology.NodeID{1, 2, 3, 5}},
		{"a leaving voter is replaced", "aaaaaa", 0, true, []topology.NodeID{1, 2, 3, 4, 6}},
		{"it does not wait for a node that is down", "aaaaa", time.Second, true, []topology.NodeID{1, 2, 3}},
	} {
		r, now := clusterIn(c.zones, 3)
		if c.leaves {
			r.Node(5).State = Leaving
		}
		g := &ShardView{Shard: topology.ControlShard, Leader: 1, Voters: []topology.NodeID{1, 2, 3, 4, 5}, Reporter: 1}
		now.Control = g
		for range 10 {
			downtime := func(id topology.NodeID) time.Duration { return map[topology.NodeID]time.Duration{4: c.down}[id] }
			next, found := NextChange(r, now, downtime, replaceAfter)
			if id := next.Member.Node(); found && next.Kind == replica.AddMember {
				g.Voters = append(g.Voters, id)
			} else if found {
				g.Voters = slices.DeleteFunc(g.Voters, func(voter topology.NodeID) bool { return voter == id })
			}
		}
		if !slices.Equal(g.Voters, c.want) {
			t.Errorf("%s: the voters are %v, want %v", c.name, g.Voters, c.want)
		}
	}
}

func TestNodeIsNotRetiredWhileItMayBeInTheControlGroup(t *testing.T) {
	for _, c := range []struct {
		name    string
		group   ShardView
		retired bool
	}{
		{"it is a voter", ShardView{Leader: 1, Voters: []topology.NodeID{1, 2, 3, 4, 5}, Reporter: 1}, false},
		{"only a follower has reported", ShardView{Leader: 1, Voters: []topology.NodeID{1, 2, 3, 4}, Reporter: 2}, false},
		{"it has left", ShardView{Leader: 1, Voters: []topology.NodeID{1, 2, 3, 4}, Reporter: 1}, true},
	} {
		r, now := clusterIn("aaaaa", 3)
		r.Node(5).State, now.Control = Leaving, &c.group
		if got := r.Retire(5, r, now); got != c.retired {
			t.Errorf("%s: retired is %t", c.name, got)
		}
	}
}

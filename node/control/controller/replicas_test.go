package controller

import (
	"testing"

	"sqsd/node/topology"
)

func TestReplicationFactorBelowThreeNeedsAMajority(t *testing.T) {
	for flags, want := range map[[3]int]int{{1, 0, 0}: 3, {2, 0, 0}: 3, {1, 3, 3}: 3, {1, 1, 0}: 1, {2, 2, 1}: 2} {
		var r Registry
		for _, replicas := range flags {
			r.Nodes = append(r.Nodes, Node{State: Active, Started: true, Self: Self{Replicas: replicas}})
		}
		if got := r.ReplicationFactor(); got != want {
			t.Errorf("--replicas %v: got %d, want %d", flags, got, want)
		}
	}
}

func TestFormerIDsDoNotVoteOnTheReplicationFactor(t *testing.T) {
	var r Registry
	for i, self := range []Self{{Address: "a"}, {Address: "b"}, {"c", "", 1}, {"c", "", 1}, {"c", "", 1}} {
		r.Nodes = append(r.Nodes, Node{ID: topology.NodeID(i + 1), State: Active, Started: true, Self: self})
	}
	if got := r.ReplicationFactor(); got != 3 {
		t.Errorf("one machine of three has set the factor to %d", got)
	}
}

func TestReplacedNodesDoNotVoteOnTheReplicationFactor(t *testing.T) {
	r := Registry{Nodes: []Node{
		{ID: 1, State: Active, Started: true, Self: Self{Address: "a", Replicas: 1}},
		{ID: 2, State: Active, Started: true, Replaced: true, Self: Self{Address: "b"}},
	}}
	if got := r.ReplicationFactor(); got != 1 {
		t.Errorf("the factor is %d, want 1", got)
	}
}

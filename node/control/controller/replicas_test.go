package controller

import "testing"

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

package daemon

import (
	"context"
	"slices"
	"testing"

	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

func TestNodeIsSoleSurvivorOnlyIfAllKnownPeersAreLost(t *testing.T) {
	for _, c := range []struct {
		name  string
		known cluster.Peers
		lost  []topology.NodeID
		want  bool
	}{
		{"all peers are lost", cluster.Peers{1: "a", 2: "b", 3: "c"}, []topology.NodeID{2, 3}, true},
		{"a node has joined since", cluster.Peers{1: "a", 2: "b", 4: "c"}, []topology.NodeID{2, 3}, false},
		{"there was no recovery", cluster.Peers{1: "a"}, nil, false},
	} {
		if got := isSoleSurvivor(1, c.known, c.lost); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestJoinRecordsConfiguredIDAsFormerIfAnotherIsAssigned(t *testing.T) {
	assign4 := func(context.Context, string, []byte) ([]byte, error) { return []byte(`{"node":4}`), nil }
	for id, want := range map[topology.NodeID][]topology.NodeID{0: nil, 3: {3}, 4: nil} {
		d := New(Config{Node: id, Join: []string{"a:1"}, Ask: assign4, Runtime: goroutine.Runtime{}})
		if got, err := d.join(t.Context(), cluster.ID{}); err != nil || got.Node != 4 || !slices.Equal(got.FormerIDs, want) {
			t.Errorf("--id %d: got %+v, %v, want the former IDs %d", id, got, err, want)
		}
	}
}

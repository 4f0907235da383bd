package controller

import (
	"testing"

	"sqsd/node/topology"
)

func TestRecoveryMarksSurvivingNodesReplicated(t *testing.T) {
	r := &Registry{Nodes: []Node{{ID: 2, State: Active, Started: true}}}
	if r.RecordRecovery([]topology.NodeID{2, 3}, []topology.NodeID{1}); !r.Node(2).Replicated || !r.Node(3).Replicated {
		t.Errorf("a survivor is not ready until the repair ends: %+v", r.Nodes)
	}
}

func TestMissingNodes(t *testing.T) {
	up, lost, removed := Node{State: Active, Started: true}, Node{State: Removed, Lost: true}, Node{State: Removed}
	wantsFive := up
	wantsFive.Replicas = 5
	for name, test := range map[string]struct {
		nodes []Node
		want  int
	}{
		"a single node":                 {[]Node{up}, 0},
		"shrunk on purpose":             {[]Node{up, removed, removed}, 0},
		"the only survivor":             {[]Node{up, lost, lost}, 2},
		"a replacement has not started": {[]Node{up, lost, lost, up, {State: Active}}, 1},
		"the lost nodes are replaced":   {[]Node{up, lost, lost, up, up}, 0},
		"fewer nodes than replicas":     {[]Node{wantsFive, wantsFive, wantsFive}, 2},
	} {
		if got := (&Registry{Nodes: test.nodes}).MissingNodes(); got != test.want {
			t.Errorf("%s: got %d, want %d", name, got, test.want)
		}
	}
}

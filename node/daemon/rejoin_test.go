package daemon

import (
	"testing"

	"sqsd/node"
	"sqsd/node/cluster"
)

func TestSoleSurvivorKnowsOnlyLostPeers(t *testing.T) {
	for _, c := range []struct {
		name  string
		known cluster.Peers
		lost  []node.NodeID
		want  bool
	}{
		{"all peers are lost", cluster.Peers{1: "a", 2: "b", 3: "c"}, []node.NodeID{2, 3}, true},
		{"a node has joined since", cluster.Peers{1: "a", 2: "b", 4: "c"}, []node.NodeID{2, 3}, false},
		{"there was no recovery", cluster.Peers{1: "a"}, nil, false},
	} {
		if got := isSoleSurvivor(1, c.known, c.lost); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

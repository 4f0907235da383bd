package sim

import (
	"testing"

	"sqsd/node"
	"sqsd/sim/internal/event"
)

func TestOnlyTheRecoveryItselfMayDropSurvivors(t *testing.T) {
	d := &disaster{chosen: map[node.ShardID]node.NodeID{0: 1}}
	renewed := []node.MemberID{1, 2, 3, 4}
	for name, c := range map[string]struct {
		shard   node.ShardID
		voter   node.NodeID
		removed []node.MemberID
		want    bool
	}{
		"the recovery":      {0, 1, renewed, true},
		"another shard":     {1, 1, renewed, false},
		"another survivor":  {0, 2, renewed, false},
		"ordinary removals": {0, 1, renewed[1:], false},
	} {
		before, after := node.Members{Voters: []node.NodeID{1, 2, 3, 4}}, node.Members{Voters: []node.NodeID{c.voter}, Removed: c.removed}
		if got := d.isRecovery(event.Members{Shard: c.shard, Before: before, After: after}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

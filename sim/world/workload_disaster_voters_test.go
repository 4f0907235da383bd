package world

import (
	"testing"

	"sqsd/node/topology"
	"sqsd/sim/internal/event"
)

func TestOnlyTheRecoveryItselfMayDropSurvivors(t *testing.T) {
	d := &disaster{chosen: map[topology.ShardID]topology.NodeID{0: 1}}
	renewed := []topology.MemberID{1, 2, 3, 4}
	for name, c := range map[string]struct {
		shard   topology.ShardID
		voter   topology.NodeID
		removed []topology.MemberID
		want    bool
	}{
		"the recovery":      {0, 1, renewed, true},
		"another shard":     {1, 1, renewed, false},
		"another survivor":  {0, 2, renewed, false},
		"ordinary removals": {0, 1, renewed[1:], false},
	} {
		before, after := topology.Members{Voters: []topology.NodeID{1, 2, 3, 4}},
			topology.Members{Voters: []topology.NodeID{c.voter}, Removed: c.removed}
		if got := d.isRecovery(event.Members{Shard: c.shard, Before: before, After: after}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

package replica

import (
	"slices"
	"testing"

	"sqsd/node/topology"
)

func TestVotersInLeaderZonesCampaignFirst(t *testing.T) {
	for _, c := range []struct {
		name  string
		zones map[topology.NodeID]string
		want  []topology.NodeID
	}{
		{"two voters in the zones", map[topology.NodeID]string{1: "a", 4: "b"}, []topology.NodeID{4, 1, 3, 5, 2}},
		{"no voter in the zones", map[topology.NodeID]string{6: "a"}, []topology.NodeID{2, 3, 4, 5, 1}},
	} {
		r := &Replica{cfg: Config{Shard: 1, LeaderZoneOf: func(id topology.NodeID) string { return c.zones[id] }}}
		r.members.Voters = []topology.NodeID{1, 2, 3, 4, 5}

		got := make([]topology.NodeID, len(c.want))
		for _, id := range r.members.Voters {
			got[r.electionTurn(id, 0)] = id
		}
		if !slices.Equal(got, c.want) || r.preferred() != c.want[0] {
			t.Errorf("%s: the order is %v and node %d is preferred, want %v", c.name, got, r.preferred(), c.want)
		}
	}
}

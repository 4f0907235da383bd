package node

import (
	"slices"
	"testing"
)

func TestVotersInLeaderZonesCampaignFirst(t *testing.T) {
	for _, c := range []struct {
		name  string
		zones map[NodeID]string
		want  []NodeID
	}{
		{"two voters in the zones", map[NodeID]string{1: "a", 4: "b"}, []NodeID{4, 1, 3, 5, 2}},
		{"no voter in the zones", map[NodeID]string{6: "a"}, []NodeID{2, 3, 4, 5, 1}},
	} {
		r := &Replica{cfg: Config{Shard: 1, LeaderZoneOf: func(id NodeID) string { return c.zones[id] }}}
		r.members.Voters = []NodeID{1, 2, 3, 4, 5}

		got := make([]NodeID, len(c.want))
		for _, id := range r.members.Voters {
			got[r.electionTurn(id, 0)] = id
		}
		if !slices.Equal(got, c.want) || r.preferred() != c.want[0] {
			t.Errorf("%s: the order is %v and node %d is preferred, want %v", c.name, got, r.preferred(), c.want)
		}
	}
}

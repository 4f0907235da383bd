package topology

import "testing"

func TestQuorumSizes(t *testing.T) {
	for _, c := range []struct{ voters, quorum, tolerance int }{{1, 1, 0}, {2, 2, 0}, {3, 2, 1}, {4, 3, 1}, {5, 3, 2}, {6, 4, 2}} {
		if q, f := Quorum(c.voters), FaultTolerance(c.voters); q != c.quorum || f != c.tolerance {
			t.Errorf("%d voters: quorum %d, fault tolerance %d, want %d and %d", c.voters, q, f, c.quorum, c.tolerance)
		}
	}
}

func TestLosesQuorum(t *testing.T) {
	for name, c := range map[string]struct {
		voters, down []NodeID
		want         bool
	}{
		"minority down":   {[]NodeID{1, 2, 3}, []NodeID{2}, false},
		"majority down":   {[]NodeID{1, 2, 3}, []NodeID{1, 3}, true},
		"half down":       {[]NodeID{1, 2, 3, 4}, []NodeID{3, 4}, true},
		"non-voters down": {[]NodeID{1, 2, 3}, []NodeID{3, 4, 5}, false},
		"no voters":       {nil, nil, true},
	} {
		if got := LosesQuorum(c.voters, c.down); got != c.want {
			t.Errorf("%s: LosesQuorum(%v, %v) = %v", name, c.voters, c.down, got)
		}
	}
}

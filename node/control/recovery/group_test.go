package recovery

import (
	"slices"
	"testing"

	"sqsd/node/replica"
	"sqsd/node/topology"
)

// voter is a replica with a log up to an index of term 2, which knows some voters.
func voter(id topology.NodeID, index uint64, voters ...topology.NodeID) candidate {
	return candidate{Member: topology.MemberID(id), End: replica.LogEnd{Term: 2, Index: index}, Members: topology.Members{Voters: voters}}
}

func forked(r candidate) candidate {
	r.Diverged = true
	r.Forked = true
	return r
}

func outside(id topology.MemberID) candidate { return candidate{Member: id, Removed: true} }

func TestGroupIsLostUnlessASurvivorCanWinAnElection(t *testing.T) {
	for name, test := range map[string]struct {
		group
		lost bool
	}{
		"two of three":           {group{voter(1, 5, 1, 2, 3), voter(2, 9, 1, 2, 3)}, false},
		"one of three":           {group{voter(1, 5, 1, 2, 3), outside(4)}, true},
		"two of five":            {group{voter(1, 5, 1, 2, 3, 4, 5), voter(2, 5, 1, 2, 3, 4, 5)}, true},
		"none":                   {group{outside(4)}, true},
		"one of two has forked":  {group{voter(1, 9, 1, 2, 3), forked(voter(2, 5, 1, 2, 3))}, true},
		"a voter has been reset": {group{voter(1, 5, 1, 2, 3), outside(topology.MemberID(2).Next())}, true},
		"only a lagging replica knows a membership with a quorum": {group{voter(1, 5, 1, 2, 3), voter(2, 9, 1, 2, 3, 4)}, true},
	} {
		if got := test.isLost(); got != test.lost {
			t.Errorf("%s: lost is %t, want %t", name, got, test.lost)
		}
	}
}

func TestBestReplicaHasTheMostUpToDateLog(t *testing.T) {
	laterTerm, diverged := voter(3, 4), voter(2, 9)
	laterTerm.End.Term, diverged.Diverged = 3, true
	for name, test := range map[string]struct {
		group
		want topology.NodeID
	}{
		"longer":            {group{voter(1, 5), voter(2, 9)}, 2},
		"equal":             {group{voter(1, 5), voter(2, 5)}, 1},
		"later term":        {group{voter(1, 9), laterTerm}, 3},
		"diverged":          {group{voter(1, 5), diverged}, 1},
		"only one diverged": {group{outside(1), diverged}, 2},
	} {
		if got := test.best().node(); got != test.want {
			t.Errorf("%s: node %d is chosen, want %d", name, got, test.want)
		}
	}
}

func TestEveryNodeGetsAFreshMemberID(t *testing.T) {
	third := topology.MemberID(4).Next().Next()
	survivor := voter(1, 5, 1, 2, 3)
	survivor.Members.Removed = []topology.MemberID{4}
	if got, want := (group{survivor, outside(third)}).latestMembers(), []topology.MemberID{1, 2, 3, third}; !slices.Equal(got, want) {
		t.Errorf("the latest members are %x, want %x", got, want)
	}
}

package divergence

import (
	"testing"

	"sqsd/node/topology"
)

var threeVoters = topology.Members{Voters: []topology.NodeID{1, 2, 3}}

// comparing returns a detector that has sent the sum 1 for entry 7.
func comparing(t *testing.T) *Detector {
	d := &Detector{}
	current := Checksum{Index: 7, Sum: 1}
	d.Tick(current, true, 1, 1)
	if own, isDue := d.Tick(current, true, 2, 1); !isDue || own != current {
		t.Fatalf("the second tick returns %+v and %t", own, isDue)
	}
	return d
}

func TestOnlyAQuorumOutvotesAReplica(t *testing.T) {
	for name, c := range map[string]struct {
		from   topology.NodeID
		theirs Checksum
		want   Verdict
	}{
		"the same sum":   {3, Checksum{7, 2}, Outvoted},
		"a third sum":    {3, Checksum{7, 3}, NoQuorum},
		"the same voter": {2, Checksum{7, 2}, Undecided},
		"no voter":       {4, Checksum{7, 2}, Undecided},
		"another entry":  {3, Checksum{6, 2}, Undecided},
	} {
		d := comparing(t)
		d.Dissent(2, Checksum{7, 2}, threeVoters)
		if got := d.Dissent(c.from, c.theirs, threeVoters); got != c.want || d.Diverged() != (c.want == Outvoted) {
			t.Errorf("%s: the verdict is %d and diverged is %t, want verdict %d", name, got, d.Diverged(), c.want)
		}
	}
}

func TestSnapshotEndsTheComparison(t *testing.T) {
	d := comparing(t)
	d.Dissent(2, Checksum{7, 2}, threeVoters)
	d.NoteSnapshot(9)
	if d.Dissent(3, Checksum{7, 2}, threeVoters); d.Diverged() {
		t.Error("the replica has diverged by the checksum of a state that is gone")
	}
}

func TestIdleShardStopsSendingItsChecksum(t *testing.T) {
	d := comparing(t)
	sends := 1
	for tick := range uint64(20) {
		if _, isDue := d.Tick(Checksum{7, 1}, true, 3+tick, 1); isDue {
			sends++
		}
	}
	if sends != maxSends {
		t.Errorf("the checksum was sent %d times, want %d", sends, maxSends)
	}
}

package verdict

import (
	"strings"
	"testing"

	"sqsd/node/replica"
	"sqsd/node/topology"
)

// Package health tests the other reasons through the admin API's verdict.
func TestStopNeedsEvidence(t *testing.T) {
	progress := func(w *world) {
		w.replica(1).CatchUps = map[topology.NodeID]replica.CatchUp{3: {Snapshot: true, Done: 1 << 20}}
	}
	for name, c := range map[string]struct {
		change change
		stop   topology.NodeID
		want   string
	}{
		"f857a6e8 the registry has no leader": {all(killed(1, 2), leaderless), 4, "no leader has responded"},
		"a disk hangs":                        {func(w *world) { w.reports[3].DiskStall = 2 }, 2, "node 3 has a stalled disk"},
		"41821e85 a query has failed":         {func(w *world) { w.reports[3].Incomplete = true }, 2, "node 3 has not reported its replicas"},
		"f3cf7531 a copy is in progress":      {all(learner, progress), 2, "node 3 is still receiving its replica (snapshot, 1 of 1 MiB"},
		"a former ID votes":                   {besideFormerID, 4, "2 of 4 voters would remain, and a quorum is 3"},
	} {
		w := newWorld()
		c.change(w)
		if v := w.view(); !strings.Contains(WhyNeeded(v, v.Home(), c.stop), c.want) {
			t.Errorf("%s: got %q, want %q", name, WhyNeeded(v, v.Home(), c.stop), c.want)
		}
	}
}

package world

import (
	"strings"
	"testing"

	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

func TestCutoverExcusesFailureOnlyAfterOutpacedCopyOrFault(t *testing.T) {
	for _, c := range []struct {
		name, cursors string
		changed       []string
		faultFree     bool
		want          bool
	}{
		{"writes have outpaced the copy", "abcde", []string{"key"}, true, true},
		{"one part is sent repeatedly", "aaaaa", []string{"key"}, true, false},
		{"the queue is frozen before its copy", "abcde", nil, true, false},
		{"a fault causes both", "aaaaa", nil, false, true},
	} {
		plan := testClusterPlan(3, 2, 1<<20, 4096)
		plan.faultFree = c.faultFree
		all := &newWorld(plan, Options{}).splits.cutovers
		all.frozen = []cutover{all.newCutover(0, 1)}
		for after := range strings.SplitSeq(c.cursors, "") {
			all.notePart(&all.frozen[0], &queue.IngestCommand{After: after, Changed: c.changed})
		}
		if got := all.wasFrozen("", inquiry{}); got != c.want {
			t.Errorf("%s: excused: %t, want %t", c.name, got, c.want)
		}
	}
}

func TestRollbackRestoresTheCopyThatWasInProgress(t *testing.T) {
	for kept, want := range map[uint64]string{9: "", 10: "first", 20: "", 30: "second"} {
		all := &newWorld(testClusterPlan(3, 2, 1<<20, 4096), Options{}).splits.cutovers
		all.copies = []cutover{{queue: "first", first: 10, last: 20}, {queue: "second", first: 30, to: engine.Forever}}
		all.copying[0] = "second"
		if all.rollBack(event.Rollback{Kept: kept}); all.copying[0] != want {
			t.Errorf("after a rollback to entry %d, the shard copies %q, want %q", kept, all.copying[0], want)
		}
	}
}

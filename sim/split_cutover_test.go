package sim

import (
	"strings"
	"testing"

	"sqsd/node/queue"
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
		plan := scenarioPlan(3, 2, 1<<20, 4096)
		plan.faultFree = c.faultFree
		all := &newWorld(plan, Options{}).splits.cutovers
		all.frozen = []cutover{all.newCutover(0)}
		for after := range strings.SplitSeq(c.cursors, "") {
			all.notePart(&all.frozen[0], &queue.IngestCommand{After: after, Changed: c.changed})
		}
		if got := all.wasFrozen("", inquiry{}); got != c.want {
			t.Errorf("%s: excused: %t, want %t", c.name, got, c.want)
		}
	}
}

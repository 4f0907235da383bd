package sim

import (
	"strings"
	"testing"

	"sqsd/node/queue"
)

func TestWhichCutoversExcuseAFailure(t *testing.T) {
	for _, c := range []struct {
		name, cursors string
		changed       []string
		faultFree     bool
		want          Excuse
	}{
		{"writes have outpaced the copy", "abcde", []string{"key"}, true, ExcuseCutover},
		{"one part is sent repeatedly", "aaaaa", []string{"key"}, true, ""},
		{"the queue is frozen before its copy", "abcde", nil, true, ""},
		{"a fault causes both", "aaaaa", nil, false, ExcuseCutover},
	} {
		plan := scenarioPlan(3, 2, 1<<20, 4096)
		plan.faultFree = c.faultFree
		all := &newWorld(plan, Options{}).splits.cutovers
		all.frozen = []cutover{all.newCutover(0)}
		for after := range strings.SplitSeq(c.cursors, "") {
			all.notePart(&all.frozen[0], &queue.IngestCommand{After: after, Changed: c.changed})
		}
		if got := all.causeOf("", inquiry{}); got != c.want {
			t.Errorf("%s: the excuse is %q, want %q", c.name, got, c.want)
		}
	}
}

package sim

import (
	"slices"
	"testing"
	"time"

	"sqsd/model"
)

func TestTheOrderOfViolations(t *testing.T) {
	backup := &model.Violation{Guarantee: model.AtomicMoves, Check: model.ByReplay, Queue: "q", Message: "m"}
	counter := &model.Violation{Guarantee: model.Linearizable, Check: model.ByReplay, Queue: "q", Operations: []int{1}}
	outage := &model.Violation{Guarantee: model.Live, Check: model.ByMonitor, Queue: "q"}
	duplicate := &model.Violation{Guarantee: model.FanOut, Check: model.ByInvariants, Queue: "q", Message: "m"}
	elsewhere := &model.Violation{Guarantee: model.Durable, Check: model.ByInvariants, Queue: "other", Message: "n"}
	times := map[*model.Violation]time.Duration{backup: 1, counter: 2, outage: 3, duplicate: 4, elsewhere: 5}
	for name, want := range map[string][]*model.Violation{
		"the earliest leads":               {counter, outage, elsewhere},
		"clients precede backups":          {duplicate, backup},
		"a specific guarantee replaces G8": {duplicate, counter, outage},
	} {
		got := slices.Clone(want)
		slices.Reverse(got)
		if orderViolations(got, times); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}

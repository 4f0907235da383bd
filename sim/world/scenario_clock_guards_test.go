package world

import "testing"

func TestClockGuardsEndWithTheirCause(t *testing.T) {
	for _, scenario := range []func(*timeline){(*timeline).bootWithDueTimers, (*timeline).leapAhead, (*timeline).splitAfterWrongBoot} {
		w := newWorld(quietPlan(1, 1), Options{})
		if v := w.guard(func() { scenario(newFiveNodeTimeline(w.stream("trial"))) }); v != nil {
			t.Error(v)
		}
	}
}

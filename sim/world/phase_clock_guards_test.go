package world

import "testing"

func TestClockGuardsEndWithTheirCause(t *testing.T) {
	for _, trial := range []func(*clockTrial){(*clockTrial).bootWithDueTimers, (*clockTrial).leapAhead, (*clockTrial).splitAfterWrongBoot} {
		w := newWorld(quietPlan(1, 1), Options{})
		if v := w.guard(func() { trial(newFiveNodeTrial(w.stream("trial"))) }); v != nil {
			t.Error(v)
		}
	}
}

package world

import (
	"testing"

	"sqsd/node/codec"
)

func TestClockGuardsEndWithTheirCause(t *testing.T) {
	for _, scenario := range []func(*timeline){(*timeline).bootWithDueTimers, (*timeline).leapAhead, (*timeline).splitAfterWrongBoot} {
		w := newWorld(quietPlan(1, 1), Options{})
		if v := w.guard(func() { scenario(newTimelineWithMessage(nil, w.stream("trial"), 5, 3, codec.NewestFormat)) }); v != nil {
			t.Error(v)
		}
	}
}

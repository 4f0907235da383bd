package invariants_test

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestEmptyReceiveIsExcusedOnlyDuringPauseOrBackoff(t *testing.T) {
	pause := func(at float64, value string) Timed {
		return Completed(at, at+0.1, SetAttributes("q", wire.AttrPaused, value).OK())
	}
	sent := func(more ...Timed) []Timed {
		return append([]Timed{Completed(0, 0.1, Created("q")), Completed(1, 1.1, Send("q", "a").Sent("m1"))}, more...)
	}
	empty := func(at float64) Timed { return Completed(at, at+0.1, Receive("q").Got()) }
	backoff := Completed(0.5, 0.6, Tagged(wire.RetryBackoffTag, "5s max=10s").OK())
	runCases(t, []Case{
		{Name: "during a pause", Calls: sent(pause(2, "true"), empty(50))},
		{Name: "during a timed pause", Calls: sent(pause(2, "5s"), empty(6))},
		{Name: "resume wakes a long poll", Calls: sent(pause(2, "true"), Completed(3, 6.1, Poll("q", 9).Got("m1#1")), pause(6, "false"))},
		{Name: "during a backoff", Calls: Received(backoff, empty(40))},

		{Name: "before a pause", Calls: sent(empty(2), pause(3, "true")), Violates: model.PromptDelivery},
		{Name: "after a timed pause", Calls: sent(pause(2, "5s"), empty(9)), Violates: model.PromptDelivery},
		{Name: "after a resume", Calls: sent(pause(2, "true"), pause(3, "false"), empty(4)), Violates: model.PromptDelivery},
		{Name: "resume wakes no long poll", Violates: model.PromptDelivery,
			Calls: sent(pause(2, "true"), Completed(3, 11, Poll("q", 9).Got("m1#1")), pause(6, "false"))},
		{Name: "after the longest backoff", Calls: Received(backoff, empty(44)), Violates: model.PromptDelivery},
	})
}

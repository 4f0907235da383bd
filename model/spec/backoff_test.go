package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestRetryBackoff(t *testing.T) {
	tagged := at(0, Created("q", wire.AttrVisibilityTimeout, "1"), Tagged(wire.RetryBackoffTag, "2s jitter=0").OK(),
		Send("q", "a").Sent("m1"), Receive("q").Got("m1#1"))
	second := story(tagged, at(3000, Receive("q").Got("m1#2")))
	runCases(t, []testCase{
		{"retry is early", story(tagged, at(2999, Receive("q").Got("m1#2"))), model.ExclusiveDelivery},
		{"retry is late", story(tagged, at(3000, Receive("q").Got())), model.PromptDelivery},
		{"delay does not grow", story(second, at(7999, Receive("q").Got("m1#3"))), model.ExclusiveDelivery},
		{"visibility change skips the backoff",
			story(tagged, at(1, ChangeVisibility("q", "m1#1", 0).OK(), Receive("q").Got("m1#2"))), model.ExclusiveDelivery},
		{"delay doubles", story(second, at(7999, Receive("q").Got()), at(8000, Receive("q").Got("m1#3"))), ""},
	})
}

func TestPause(t *testing.T) {
	paused := func(value string) []Exchange {
		return at(0, Created("q"), SetAttributes("q", wire.AttrPaused, value).OK(), Send("q", "a").Sent("m1"))
	}
	resume := SetAttributes("q", wire.AttrPaused, "false").OK()
	runCases(t, []testCase{
		{"paused queue delivers", story(paused("true"), at(1, Receive("q").Got("m1#1"))), model.Linearizable},
		{"pause ends early", story(paused("2s"), at(1999, Receive("q").Got("m1#1"))), model.Linearizable},
		{"pause ends late", story(paused("2s"), at(2000, Receive("q").Got())), model.PromptDelivery},
		{"pause ends on time", story(paused("2s"), at(1999, Receive("q").Got()), at(2000, Receive("q").Got("m1#1"))), ""},
		{"queue is resumed", story(paused("true"), at(1, Receive("q").Got(), resume, Receive("q").Got("m1#1"))), ""},
	})
}

package spec

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

// limited starts a story in which the first of two messages has been received from a queue with the given tags.
func limited(tags ...string) []Exchange {
	return at(0, Created("q", wire.AttrVisibilityTimeout, "1"), Tagged(tags...).OK(),
		Send("q", "a").Sent("m1"), Send("q", "b").Sent("m2"), ReceiveMax("q", 1).Got("m1#1"))
}

func TestDeliveryRate(t *testing.T) {
	const tag, rate = wire.DeliveryRateTag, "3/s burst=1"
	start, second, empty := limited(tag, rate), Receive("q").Got("m2#1"), Receive("q").Got()
	runCases(t, []testCase{
		{"delivery is early", story(start, at(333, second)), model.Linearizable},
		{"delivery is late", story(start, at(334, empty)), model.PromptDelivery},
		{"idle time exceeds the burst", story(start, at(9000, Receive("q").Got("m1#2", "m2#1"))), model.Linearizable},
		{"same rate allows a new burst", story(start, at(1, Tagged(tag, rate).OK(), second)), model.Linearizable},
		{"delivery is on time", story(start, at(333, empty), at(334, second)), ""},
	})
}

func TestBackoffFreesTheInFlightLimit(t *testing.T) {
	start := limited(wire.MaxInFlightTag, "1", wire.RetryBackoffTag, "5s jitter=0")
	second, empty := Receive("q").Got("m2#1"), Receive("q").Got()
	runCases(t, []testCase{
		{"limit is exceeded", story(start, at(999, second)), model.Linearizable},
		{"backoff uses up the limit", story(start, at(1000, empty)), model.PromptDelivery},
		{"timeout frees a slot", story(start, at(999, empty), at(1000, second)), ""},
		{"retry frees a slot", story(start, at(1, ChangedInMode(wire.VisibilityRetry, "m1#1", 9), second)), ""},
		{"defer frees a slot", story(start, at(1, ChangedInMode(wire.VisibilityDefer, "m1#1", 9), second)), ""},
	})
}

func TestRetryNow(t *testing.T) {
	start := story(limited(wire.RetryBackoffTag, "5s jitter=0"), at(500, Receive("q").Got("m2#1")),
		at(1000, SetAttributes("q", wire.AttrRetryNow, "true").OK()))
	runCases(t, []testCase{
		{"ends nothing", story(start, at(1000, Receive("q").Got())), model.PromptDelivery},
		{"ends a later backoff", story(start, at(2000, Receive("q").Got("m1#2", "m2#2"))), model.ExclusiveDelivery},
		{"ends the current backoff", story(start, at(2000, Receive("q").Got("m1#2"))), ""},
	})
}

func TestNewRateInheritsSpentTokens(t *testing.T) {
	second, empty := Receive("q").Got("m2#1"), Receive("q").Got()
	halfway := func(rate string, then []Exchange) []Exchange {
		return story(limited(wire.DeliveryRateTag, "1/200ms burst=1"), at(100, Tagged(wire.DeliveryRateTag, rate).OK()), then)
	}
	runCases(t, []testCase{
		{"delivery is early", halfway("1/s", at(599, second)), model.Linearizable},
		{"delivery is late", halfway("1/s", at(600, empty)), model.PromptDelivery},
		{"larger burst frees a slot", halfway("1/s burst=2", at(100, second)), ""},
	})
}

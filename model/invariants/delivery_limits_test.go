package invariants_test

import (
	"testing"

	"sqsd/model"
	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func briefly(at float64, e Exchange) Timed { return Completed(at, at+0.1, e) }

func TestDeliveryLimits(t *testing.T) {
	limited := func(tag, value string, more ...Timed) []Timed {
		return append(Received(briefly(0.5, Tagged(tag, value).OK()), briefly(1.5, Send("q", "b").Sent("m2"))), more...)
	}
	const rate, inFlight = wire.DeliveryRateTag, wire.MaxInFlightTag
	second, empty := Receive("q").Got("m2#1"), Receive("q").Got()
	runCases(t, []Case{
		{Name: "at the rate", Calls: limited(rate, "1/5s", briefly(3, empty), briefly(7, second))},
		{Name: "within the burst", Calls: limited(rate, "1/5s burst=2", briefly(3, second))},
		{Name: "rate may have changed", Calls: limited(rate, "1/5s", Lost(3, Tagged(rate, "off")), briefly(4, second))},
		{Name: "delete frees a slot", Calls: limited(inFlight, "1", briefly(3, DeleteMessage("q", "m1#1").OK()), briefly(4, second))},

		{Name: "above the rate", Calls: limited(rate, "1/5s", briefly(6, second)), Violates: model.Linearizable},
		{Name: "above the in-flight limit", Calls: limited(inFlight, "1", briefly(6, second)), Violates: model.Linearizable},
		{Name: "empty after the limit was removed", Violates: model.PromptDelivery,
			Calls: limited(inFlight, "1", briefly(3, Tagged(inFlight, "off").OK()), briefly(4, empty))},
	})
}

func TestRetryNowShortensOnlyEarlierBackoffs(t *testing.T) {
	retry, again := briefly(4, ChangedInMode(wire.VisibilityRetry, "m1#1", 20)), briefly(6, Receive("q").Got("m1#2"))
	now := SetAttributes("q", wire.AttrRetryNow, "true").OK()
	runCases(t, []Case{
		{Name: "earlier backoff", Calls: Received(retry, briefly(5, now), again)},
		{Name: "later backoff", Calls: Received(briefly(3, now), retry, again), Violates: model.ExclusiveDelivery},
		{Name: "visibility timeout", Calls: Received(briefly(5, now), again), Violates: model.ExclusiveDelivery},
	})
}

func TestOnlyHeartbeatsKeepTheirPlaceInTheLimit(t *testing.T) {
	after := func(meaning string, mode wire.VisibilityMode, more ...Exchange) []Timed {
		calls := Received(briefly(0.5, Tagged(wire.MaxInFlightTag, "1", wire.VisibilityChangeTag, meaning).OK()),
			briefly(1.5, Send("q", "b").Sent("m2")), briefly(3, ChangedInMode(mode, "m1#1", 20)))
		for i, e := range more {
			calls = append(calls, briefly(float64(4+i), e))
		}
		return calls
	}
	second, again, empty := Receive("q").Got("m2#1"), Receive("q").Got("m1#2"), Receive("q").Got()
	now, extend := SetAttributes("q", wire.AttrRetryNow, "true").OK(), ChangedInMode(wire.VisibilityExtend, "m1#1", 20)
	runCases(t, []Case{
		{Name: "heartbeat holds", Calls: after("heartbeat", "", empty)},
		{Name: "retry frees a slot", Calls: after("retry", "", second)},
		{Name: "retry is ended", Calls: after("retry", "", now, again)},
		{Name: "extension holds again", Calls: after("retry", "", extend, empty)},
		{Name: "failure frees a slot", Calls: after("heartbeat", wire.VisibilityFail, second)},
		{Name: "failure is ended", Calls: after("heartbeat", wire.VisibilityFail, now, again)},

		{Name: "heartbeat frees a slot", Calls: after("heartbeat", "", second), Violates: model.Linearizable},
		{Name: "extension frees a slot", Calls: after("retry", wire.VisibilityExtend, second), Violates: model.Linearizable},
		{Name: "retry holds", Calls: after("retry", "", empty), Violates: model.PromptDelivery},
		{Name: "retry is early", Calls: after("retry", "", again), Violates: model.ExclusiveDelivery},
		{Name: "failure holds", Calls: after("heartbeat", wire.VisibilityFail, empty), Violates: model.PromptDelivery},
		{Name: "failure is early", Calls: after("heartbeat", wire.VisibilityFail, again), Violates: model.ExclusiveDelivery},
	})
}

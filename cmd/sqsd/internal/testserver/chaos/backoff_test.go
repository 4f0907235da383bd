package chaos_test

import (
	"testing"
	"time"

	"sqsd/wire"
)

func (w *world) withBackoff() *world {
	w.do(&wire.TagQueueRequest{QueueRef: w.ref(), Tags: wire.Pairs{{Name: wire.RetryBackoffTag, Value: "1m jitter=0"}}})
	return w
}

func TestIgnoredDeleteSkipsTheBackoff(t *testing.T) {
	w := start(t, "q", "1,undeleted=1").withBackoff()
	for _, m := range w.receive(10) {
		w.delete(m)
	}
	w.want(w.receive(10), "a b")
}

func TestBackoffFollowsAnExpiredTimeout(t *testing.T) {
	w := start(t, "q", "1,twice=0").withBackoff()
	w.server.Faults().Stop()
	if err := w.server.Faults().Expire(t.Context(), w.receive(10)[0].MessageID); err != nil {
		t.Fatal(err)
	}
	w.want(w.receive(10), "")
	if err := w.server.Advance(time.Minute); err != nil {
		t.Fatal(err)
	}
	w.want(w.receive(10), "a")
}

func TestPausedQueueDoesNotDeliverReorderedMessage(t *testing.T) {
	w := start(t, "q", "1,reordered=1")
	w.want(w.receive(1), "b")
	w.do(&wire.SetQueueAttributesRequest{QueueRef: w.ref(), Attributes: wire.Pairs{{Name: wire.AttrPaused, Value: "10s"}}})
	w.want(w.receive(1), "")
	if err := w.server.Advance(10 * time.Second); err != nil {
		t.Fatal(err)
	}
	w.want(w.receive(1), "a")
}

func TestReorderingRespectsTheDeliveryLimits(t *testing.T) {
	for _, limit := range []wire.Pair{{Name: wire.MaxInFlightTag, Value: "1"}, {Name: wire.DeliveryRateTag, Value: "1/h"}} {
		w := start(t, "q", "1,reordered=1")
		w.do(&wire.TagQueueRequest{QueueRef: w.ref(), Tags: wire.Pairs{limit}})
		w.want(w.receive(1), "a")
		w.want(w.receive(1), "")
	}
}

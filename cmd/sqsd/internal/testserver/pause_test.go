package testserver

import (
	"strings"
	"testing"
	"time"

	"sqsd/wire"
)

// withBackoff starts a server whose queue "q" has a visibility timeout of 30 s and a constant backoff of a minute.
func withBackoff(t *testing.T) world {
	w := start(t)
	w.call(&wire.CreateQueueRequest{QueueName: "q", Tags: wire.Pairs{{Name: wire.RetryBackoffTag, Value: "1m factor=1 jitter=0"}}})
	return w
}

func (w world) pause(value string) {
	w.Helper()
	w.call(&wire.SetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: "q"}, Attributes: wire.Pairs{{Name: wire.AttrPaused, Value: value}}})
}

func (w world) wantBackoff() {
	w.Helper()
	w.forward(80 * time.Second)
	w.want(w.receives("q", 0), "")
	w.forward(10 * time.Second)
	w.want(w.receives("q", 0), "a")
}

func TestAdvanceEndsATimedPause(t *testing.T) {
	w := withBackoff(t)
	w.send("q", wire.NewMessage{MessageBody: "a"})
	w.pause("1h")
	w.forward(time.Hour - 10*time.Second)
	w.want(w.receives("q", 0), "")
	poll := w.receives("q", 20)
	w.forward(10 * time.Second)
	w.want(poll, "a")
}

func TestResetEndsThePauseAndKeepsTheBackoff(t *testing.T) {
	w := withBackoff(t)
	w.pause("true")
	if err := w.Reset(t.Context(), true); err != nil {
		t.Fatal(err)
	}
	w.send("q", wire.NewMessage{MessageBody: "a"})
	w.want(w.receives("q", 0), "a")
	w.wantBackoff()
}

func TestTimelineDistinguishesBackoffFromTimeout(t *testing.T) {
	w := withBackoff(t)
	w.send("q", wire.NewMessage{MessageBody: "a"})
	m := (<-w.receives("q", 0)).Response.(*wire.ReceiveMessageResponse).Messages[0]
	w.call(&wire.ChangeMessageVisibilityRequest{
		QueueRef: wire.QueueRef{Name: "q"}, ReceiptHandle: m.ReceiptHandle, VisibilityTimeout: wire.Int(5),
	})
	if body := w.mustControl("GET timelines?message=" + m.MessageID); !strings.Contains(body, "to 5s, then a retry backoff of 1m0s") {
		t.Errorf("the timeline is %s", body)
	}
}

func TestDuplicateSkipsTheBackoffOnlyOnce(t *testing.T) {
	w := withBackoff(t)
	w.send("q", wire.NewMessage{MessageBody: "a"})
	first, poll := <-w.receives("q", 0), w.receives("q", 20)
	if err := w.Faults().DeliverTwice(t.Context(), first.Response.(*wire.ReceiveMessageResponse).Messages[0].MessageID); err != nil {
		t.Fatal(err)
	}
	w.want(poll, "a")
	w.wantBackoff()
}

func TestTimelineShowsAReleaseButNoIneffectiveExtension(t *testing.T) {
	w := withBackoff(t)
	w.send("q", wire.NewMessage{MessageBody: "a"})
	m := (<-w.receives("q", 0)).Response.(*wire.ReceiveMessageResponse).Messages[0]
	for _, mode := range []wire.VisibilityMode{wire.VisibilityExtend, wire.VisibilityRelease} {
		w.call(mode.Request(wire.QueueRef{Name: "q"}, m.ReceiptHandle, 0))
	}
	body := w.mustControl("GET timelines?message=" + m.MessageID)
	if !strings.Contains(body, "by its consumer") || strings.Contains(body, "backoff") {
		t.Errorf("the timeline is %s", body)
	}
	w.want(w.receives("q", 0), "a")
}

func TestTimelineAndMessagesShowTheBackoffOfAReturnedMessage(t *testing.T) {
	for mode, want := range map[wire.VisibilityMode]string{wire.VisibilityRetry: "to 0s", wire.VisibilityDefer: "by its consumer"} {
		w := withBackoff(t)
		w.send("q", wire.NewMessage{MessageBody: "a"})
		m := (<-w.receives("q", 0)).Response.(*wire.ReceiveMessageResponse).Messages[0]
		w.call(mode.Request(wire.QueueRef{Name: "q"}, m.ReceiptHandle, 30))
		if body := w.mustControl("GET timelines?message=" + m.MessageID); !strings.Contains(body, want+", then a retry backoff of 1m30s") {
			t.Errorf("%s: the timeline is %s", mode, body)
		}
		if body := w.mustControl("GET messages?queue=q"); !strings.Contains(body, `"State":"in flight","InBackoff":true`) {
			t.Errorf("%s: the messages are %s", mode, body)
		}
		w.wantBackoff()
	}
}

func TestResetKeepsTheRateAndRefillsItsBucket(t *testing.T) {
	w := start(t)
	w.call(&wire.CreateQueueRequest{QueueName: "q", Tags: wire.Pairs{{Name: wire.DeliveryRateTag, Value: "1/10s"}}})
	for range 2 {
		w.send("q", wire.NewMessage{MessageBody: "a"})
		w.send("q", wire.NewMessage{MessageBody: "b"})
		w.want(w.receives("q", 0), "a")
		w.want(w.receives("q", 0), "")
		poll := w.receives("q", 20)
		w.forward(10 * time.Second)
		w.want(poll, "b")
		if err := w.Reset(t.Context(), true); err != nil {
			t.Fatal(err)
		}
	}
}

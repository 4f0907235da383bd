package testserver

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"sqsd/node/replica"
	"sqsd/wire"
)

type world struct {
	*testing.T
	*Server
}

func start(t *testing.T) world {
	t.Helper()
	s, err := Start(Config{Account: wire.DefaultAccount, Region: "us-east-1", Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Stop)
	return world{t, s}
}

func (w world) call(req wire.Request) wire.Response {
	w.Helper()
	resp, err := w.Do(w.Context(), req)
	if err != nil {
		w.Fatalf("%s: %v", req.Action(), err)
	}
	return resp
}

func (w world) create(name string, attributes ...wire.Pair) {
	w.Helper()
	w.call(&wire.CreateQueueRequest{QueueName: name, Attributes: attributes})
}

func (w world) send(queue string, m wire.NewMessage) {
	w.Helper()
	w.call(&wire.SendMessageRequest{QueueRef: wire.QueueRef{Name: queue}, NewMessage: m})
}

func (w world) forward(d time.Duration) {
	w.Helper()
	if err := w.Advance(d); err != nil {
		w.Fatal(err)
	}
}

// receives starts a receive. The replica has accepted the call by the time it returns.
func (w world) receives(queue string, waits int32) <-chan replica.Result {
	answer := make(chan replica.Result, 1)
	call := &replica.Call{
		Request: &wire.ReceiveMessageRequest{QueueRef: wire.QueueRef{Name: queue}, WaitTimeSeconds: wire.Int(waits)},
		Done:    func(r replica.Result) { answer <- r },
	}
	e := w.current.Load().engine
	e.enter(func() { e.replica.Submit(call) })
	return answer
}

func (w world) want(answer <-chan replica.Result, bodies string) {
	w.Helper()
	select {
	case r := <-answer:
		var got []string
		for _, m := range r.Response.(*wire.ReceiveMessageResponse).Messages {
			got = append(got, m.Body)
		}
		if text := strings.Join(got, " "); text != bodies {
			w.Errorf("received %q, want %q", text, bodies)
		}
	default:
		w.Error("the receive still waits")
	}
}

func TestLongPollGetsMessageThatBecomesVisibleDuringAdvance(t *testing.T) {
	w := start(t)
	w.create("q")
	w.send("q", wire.NewMessage{MessageBody: "a", DelaySeconds: wire.Int(10)})
	first, second := w.receives("q", 15), w.receives("q", 5)
	w.forward(time.Hour)
	w.want(first, "a")
	w.want(second, "")
}

func TestAdvanceFiresTimersInOrder(t *testing.T) {
	w := start(t)
	dead := fmt.Sprintf(`{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:%s:dead","maxReceiveCount":"1"}`, wire.DefaultAccount)
	w.create("dead")
	w.create("q", wire.Pair{Name: wire.AttrRedrivePolicy, Value: dead})
	w.send("q", wire.NewMessage{MessageBody: "a"})
	w.want(w.receives("q", 0), "a")
	again := w.receives("q", 20) // at 30 s the message is visible again
	w.forward(29 * time.Second)
	w.want(again, "")
	again = w.receives("q", 20)
	w.forward(20 * time.Second)
	w.want(again, "") // its second delivery is one too many
	w.want(w.receives("dead", 0), "a")
}

func TestAdvanceFiresManySimultaneousTimers(t *testing.T) {
	w := start(t)
	w.create("q")
	const messages = 20_000 // several log entries' worth
	for i := range messages {
		w.send("q", wire.NewMessage{MessageBody: fmt.Sprint(i), DelaySeconds: wire.Int(int32(i % 3))})
	}
	w.forward(3 * time.Second)
	w.want(w.receives("q", 0), "0")
	w.forward(4 * 24 * time.Hour)
	if left, err := w.Messages(t.Context(), "q"); err != nil || len(left) > 0 {
		t.Errorf("after their retention there are still %d messages, %v", len(left), err)
	}
}

func TestClockStartsAtWallTime(t *testing.T) {
	w := start(t)
	w.create("q")
	before := wire.Time(time.Now().UnixMilli())
	w.send("q", wire.NewMessage{MessageBody: "a"})
	after := wire.Time(time.Now().UnixMilli())
	sent := func() wire.Time {
		all, err := w.Messages(t.Context(), "q")
		if err != nil {
			t.Fatal(err)
		}
		text, _ := all[len(all)-1].Message.Attributes.Get("SentTimestamp")
		var at wire.Time
		fmt.Sscan(text, &at)
		return at
	}
	if at := sent(); at < before-1 || at > after+1 {
		t.Errorf("sent at %d, which is not between %d and %d", at, before, after)
	}
	w.forward(time.Hour)
	w.send("q", wire.NewMessage{MessageBody: "b"})
	if at := sent(); at < after+3600_000-1 {
		t.Errorf("an hour after %d a message is sent at %d", after, at)
	}
}

package null

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/wire"
)

var ref = wire.QueueRef{Name: "q"}

// world is a server with one queue, q.
type world struct {
	*testing.T
	*server
}

func newWorld(t *testing.T, log *Log) world {
	return world{t, &server{log: log, queues: map[string]*queue{ref.Name: newQueue()}}}
}

func (w world) do(req wire.Request) wire.Response {
	w.Helper()
	response, err := w.Do(w.Context(), req)
	if err != nil {
		w.Fatalf("%s: %v", req.Action(), err)
	}
	return response
}

func (w world) send(body string) {
	w.Helper()
	w.do(&wire.SendMessageRequest{QueueRef: ref, NewMessage: wire.NewMessage{MessageBody: body}})
}

// receive returns up to ten messages, waiting the given seconds.
func (w world) receive(wait int32) []wire.Message {
	w.Helper()
	return w.do(&wire.ReceiveMessageRequest{QueueRef: ref, MaxNumberOfMessages: wire.Int(10),
		WaitTimeSeconds: wire.Int(wait)}).(*wire.ReceiveMessageResponse).Messages
}

func (w world) expectBodies(got []wire.Message, want ...string) {
	w.Helper()
	if len(got) != len(want) {
		w.Fatalf("received %d messages, want %v", len(got), want)
	}
	for i, m := range got {
		if m.Body != want[i] {
			w.Errorf("message %d is %q, want %q", i, m.Body, want[i])
		}
	}
}

func TestMessagesAreDeliveredOnceInOrder(t *testing.T) {
	w := newWorld(t, nil)
	w.send("a")
	w.send("b")
	got := w.receive(0)
	w.expectBodies(got, "a", "b")
	if got[0].MessageID == got[1].MessageID {
		t.Errorf("both have the id %q", got[0].MessageID)
	}
	w.expectBodies(w.receive(0))
}

func TestLongPollEndsEmptyAfterItsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, nil)
		start := time.Now()
		w.expectBodies(w.receive(3))
		if waited := time.Since(start); waited != 3*time.Second {
			t.Errorf("took %v", waited)
		}
	})
}

func TestEverySendWakesOneWaitingReceiver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, nil)
		const receivers = 30
		got := make(chan []wire.Message, receivers)
		for range receivers {
			go func() { got <- w.receive(20) }()
		}
		synctest.Wait()
		start := time.Now()
		for i := range receivers {
			w.send(strconv.Itoa(i))
			synctest.Wait()
		}
		for range receivers {
			if messages := <-got; len(messages) != 1 {
				t.Errorf("a receiver got %d messages", len(messages))
			}
		}
		if waited := time.Since(start); waited != 0 {
			t.Errorf("took %v", waited)
		}
	})
}

func TestDisconnectedReceiverTakesNoMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, nil)
		ctx, leave := context.WithCancel(t.Context())
		left := make(chan wire.Response)
		go func() {
			response, _ := w.Do(ctx, &wire.ReceiveMessageRequest{QueueRef: ref, WaitTimeSeconds: wire.Int(20)})
			left <- response
		}()
		synctest.Wait()
		leave()
		<-left
		w.send("a")
		w.expectBodies(w.receive(0), "a")
	})
}

func TestBatchesReturnResultPerEntry(t *testing.T) {
	w := newWorld(t, nil)
	bad := wire.Missing("MessageBody")
	sends := w.do(&wire.SendMessageBatchRequest{QueueRef: ref, Entries: []wire.SendMessageBatchEntry{
		{ID: "x", NewMessage: wire.NewMessage{MessageBody: "a"}}, {ID: "y", Err: bad}, {ID: "z", NewMessage: wire.NewMessage{MessageBody: "c"}},
	}}).(*wire.SendMessageBatchResponse)
	if len(sends.Successful) != 2 || len(sends.Failed) != 1 || sends.Failed[0].Code != "MissingParameter" || !sends.Failed[0].SenderFault {
		t.Errorf("sends: %+v", sends)
	}
	w.expectBodies(w.receive(0), "a", "c")
	deletes := w.do(&wire.DeleteMessageBatchRequest{QueueRef: ref, Entries: []wire.DeleteMessageBatchEntry{
		{ID: "x", ReceiptHandle: "1"}, {ID: "y", Err: bad},
	}}).(*wire.BatchResponse)
	if len(deletes.Successful) != 1 || len(deletes.Failed) != 1 {
		t.Errorf("deletes: %+v", deletes)
	}
}

func TestUnsupportedRequestsAreRejected(t *testing.T) {
	w := newWorld(t, nil)
	for _, test := range []struct {
		req  wire.Request
		want wire.Code
	}{
		{&wire.DeleteQueueRequest{QueueRef: wire.QueueRef{Name: "other"}}, wire.QueueDoesNotExist},
		{&wire.SetQueueAttributesRequest{QueueRef: ref}, wire.UnsupportedOperation},
		{&wire.CreateQueueRequest{QueueName: "q.fifo"}, wire.UnsupportedOperation},
	} {
		if _, err := w.Do(t.Context(), test.req); err == nil || err.Code != test.want {
			t.Errorf("%s: %v", test.req.Action(), err)
		}
	}
}

package queue

import (
	"fmt"
	"testing"

	"sqsd/wire"
)

// TestReadAhead checks that receiving a backlog needs few point reads and returns the right bodies, including on a second receive.
func TestReadAhead(t *testing.T) {
	store := newMemoryStore()
	m, err := Open(store, Config{})
	if err != nil {
		t.Fatal(err)
	}
	applyRound(m, 1000, &wire.CreateQueueRequest{QueueName: "a"})
	const total = 3 * defaultPageKeys
	for i := range total {
		req := &wire.SendMessageRequest{QueueRef: testRef}
		req.MessageBody = fmt.Sprint(i)
		applyRound(m, wire.Time(1001+i), req)
	}
	if m, err = Open(store, Config{}); err != nil {
		t.Fatal(err)
	}
	gets := store.gets
	receive := &wire.ReceiveMessageRequest{
		QueueRef: testRef, MaxNumberOfMessages: wire.Int(10), VisibilityTimeout: wire.Int(60),
	}
	next := 0
	for next < total {
		res := applyRound(m, 2000, receive)
		for _, message := range res.Response.(*wire.ReceiveMessageResponse).Messages {
			if message.Body != fmt.Sprint(next) {
				t.Fatalf("message %d has body %q", next, message.Body)
			}
			next++
		}
	}
	if got := store.gets - gets; got > 2*aheadMinBacklog {
		t.Errorf("%d single reads for %d messages", got, total)
	}
	for i, message := range applyRound(m, 70_000, receive).Response.(*wire.ReceiveMessageResponse).Messages {
		if message.Body != fmt.Sprint(i) {
			t.Errorf("message %d has body %q on its second receive", i, message.Body)
		}
	}
	if m.Err() != nil {
		t.Fatal(m.Err())
	}
}

package world

import (
	"testing"
	"time"

	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// receiveSlowly stores one large message, and has a slow client receive it through a follower.
func receiveSlowly(t *testing.T, slow time.Duration) (s *testCluster, op *operation) {
	s = newTestCluster(t, 3, 1, 1<<20, 100, "q")
	s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	for _, step := range []Step{
		{Node: 1, Size: largestMessage, Request: &wire.SendMessageRequest{QueueRef: refTo("q"), NewMessage: s.client.loadMessage("q")}},
		{Node: 2, Slow: slow, Request: &wire.ReceiveMessageRequest{QueueRef: refTo("q")}},
	} {
		s.Until(s.Now()+2*time.Second, nil)
		op = s.client.begin(step, nil)
		s.Until(s.Now()+time.Minute, func() bool { return op.ended })
	}
	return s, op
}

func TestSlowReaderGetsItsResponse(t *testing.T) {
	_, op := receiveSlowly(t, 3*time.Second)
	if bytes, took := inspect.ReturnedBytes(op.Response), time.Duration(op.Return-op.Call); bytes != largestMessage || took < 3*time.Second {
		t.Errorf("got %d bytes after %v", bytes, took)
	}
}

func TestStalledReaderReleasesMessageWithoutCountingReceive(t *testing.T) {
	s, stalled := receiveSlowly(t, time.Hour)
	got := inspect.Received(s.call(t, &wire.ReceiveMessageRequest{QueueRef: refTo("q"), WaitTimeSeconds: wire.Int(1)}).Response)
	if !stalled.interrupted || len(got) != 1 || inspect.Attribute(got[0].Attributes, "ApproximateReceiveCount") != "1" {
		t.Errorf("interrupted is %t, and the next receive got %d messages, want one with receive count 1", stalled.interrupted, len(got))
	}
}

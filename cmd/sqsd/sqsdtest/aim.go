package sqsdtest

import (
	"context"

	"sqsd/cmd/sqsd/internal/testserver"
	"sqsd/cmd/sqsd/internal/testserver/chaos"
)

// Calls selects the next calls that a fault hits.
type Calls struct {
	// Action is the name of an SQS action, such as "DeleteMessage", or "Publish" or "PublishBatch".
	Action string
	// Queue is a queue's URL or name, or a topic's name. If it is empty, calls to any of them match.
	Queue string
	// Count is the number of calls; 0 means 1. The SDK's retries count too, and by default it makes three attempts.
	Count int
}

func (c Calls) selection() chaos.Calls {
	if c.Count == 0 {
		c.Count = 1
	}
	return chaos.Calls{Action: c.Action, Queue: testserver.QueueName(c.Queue), Count: c.Count}
}

// FailNext rejects the next calls with status 503, without executing them.
func (s *Server) FailNext(calls Calls) {
	s.t.Helper()
	s.must(s.queues.Faults().Fail(calls.selection(), "unavailable"))
}

// ThrottleNext rejects the next calls with RequestThrottled, without executing them.
func (s *Server) ThrottleNext(calls Calls) {
	s.t.Helper()
	s.must(s.queues.Faults().Fail(calls.selection(), "throttled"))
}

// LoseNextResponse executes the next calls, but responds with status 500. Empty receives do not count.
func (s *Server) LoseNextResponse(calls Calls) {
	s.t.Helper()
	s.must(s.queues.Faults().Lose(calls.selection()))
}

// StoreNextSendTwice stores the next message that is sent to a standard queue a second time, under a new message ID. queue is the queue's
// URL or name, or empty for any standard queue.
func (s *Server) StoreNextSendTwice(queue string) {
	s.t.Helper()
	s.must(s.queues.Faults().StoreTwice(testserver.QueueName(queue), 1))
}

// DeliverTwice delivers a message from a standard queue once more, even if its consumer deletes it first. A message that is in flight
// becomes visible now, and any other when it is next received.
func (s *Server) DeliverTwice(messageID string) {
	s.t.Helper()
	s.must(s.queues.Faults().DeliverTwice(context.Background(), messageID))
}

// ExpireVisibility ends the visibility timeout of a message that is in flight, without advancing the clock.
func (s *Server) ExpireVisibility(messageID string) {
	s.t.Helper()
	s.must(s.queues.Faults().Expire(context.Background(), messageID))
}

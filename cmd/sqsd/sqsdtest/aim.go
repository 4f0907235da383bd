package sqsdtest

import (
	"context"

	"sqsd/cmd/sqsd/internal/testserver/chaos"
)

// Calls selects the next calls that a fault hits.
type Calls struct {
	// Action is the name of an SQS or SNS action, such as "DeleteMessage" or "Publish".
	Action string
	// Queue is the name, URL or ARN of a queue or topic. If it is empty, calls to any of them match.
	Queue string
	// Count is the number of calls; 0 means 1. The SDK's retries count too, and by default it makes three attempts.
	Count int
}

func (c Calls) selection() chaos.Calls {
	if c.Count == 0 {
		c.Count = 1
	}
	return chaos.Calls{Action: c.Action, To: chaos.Select(c.Queue), Count: c.Count}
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

// StoreNextSendTwice stores the next message to a standard queue or topic a second time, under a new message ID. queue is the name, URL
// or ARN of the queue or topic, or empty for any.
func (s *Server) StoreNextSendTwice(queue string) {
	s.t.Helper()
	s.must(s.queues.Faults().StoreTwice(Calls{Queue: queue}.selection()))
}

// DeliverTwice delivers a message from a standard queue once more, even if its consumer deletes it first. A message that is in flight
// becomes visible now, and any other when it is next received. The ID that Publish returned selects all copies in standard queues.
func (s *Server) DeliverTwice(messageID string) {
	s.t.Helper()
	s.must(s.queues.Faults().DeliverTwice(context.Background(), messageID))
}

// ExpireVisibility ends the visibility timeout of a message that is in flight, without advancing the clock. The ID that Publish returned
// selects all copies that are in flight.
func (s *Server) ExpireVisibility(messageID string) {
	s.t.Helper()
	s.must(s.queues.Faults().Expire(context.Background(), messageID))
}

// UnfiredFaults describes each aimed fault that has not fired, with the likely reason, such as a misspelt name. A test logs them when it
// ends, but does not fail because of them.
func (s *Server) UnfiredFaults() []string { return s.queues.Faults().Unfired() }

package sqsdtest

import "sqsd/cmd/sqsd/internal/testserver/chaos"

// Rates says how often the server misbehaves, of each kind: from 0, never, to 1, whenever it can. AWS documents that SQS does all this.
type Rates struct {
	// Twice is for messages of standard queues that are received, and that another receive can have as well.
	Twice float64
	// Undeleted is for messages of standard queues that are delivered once more after they were deleted.
	Undeleted float64
	// Reordered is for messages of standard queues that come later than the next ones.
	Reordered float64
	// Empty is for receives without a wait time that find nothing in a standard queue, though there are messages.
	Empty float64
	// Lost is for receives that end with an error, while their messages are in flight until the visibility timeout is over.
	Lost float64
	// Partial is for entries of batches that fail alone.
	Partial float64
	// Unavailable is for calls that are answered 503. Those and the next ones are calls that work with messages, and are not carried out.
	Unavailable float64
	// Throttled is for calls that are refused as RequestThrottled.
	Throttled float64
	// Lagging is for counts of messages that are those of an earlier call.
	Lagging float64
}

// Chaos lets the server misbehave from now on, as SQS may and rarely does. If all rates are 0, the usual ones count, which are some percent
// of each kind. The test's log has each mishap.
//
// What happens to a call follows from the seed, the queue, the action, and which call of that action on that queue it is: the same seed
// brings a worker with one connection the same. Each message costs it one delivery at most. Messages and Purge do not suffer.
func (s *Server) Chaos(seed uint64, rates Rates) {
	s.t.Helper()
	plan := chaos.Plan{Seed: seed, Rates: chaos.Rates(rates)}
	if rates == (Rates{}) {
		plan.Rates = chaos.Usual()
	}
	if err := plan.Rates.Check(); err != nil {
		s.t.Fatalf("sqsdtest: %v", err)
	}
	s.queues.Misbehave(plan)
}

// Calm ends what Chaos has begun.
func (s *Server) Calm() { s.queues.Behave() }

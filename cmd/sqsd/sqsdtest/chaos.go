package sqsdtest

import "sqsd/cmd/sqsd/internal/testserver/chaos"

// Rates holds the probability of each injected fault, from 0 (never) to 1 (at every opportunity). AWS documents each of these behaviours
// for SQS.
type Rates struct {
	// Twice leaves a message from a standard queue visible after it is received, so another receive can return it too.
	Twice float64
	// Undeleted delivers a message from a standard queue once more after it was deleted.
	Undeleted float64
	// Reordered delivers a message from a standard queue after messages that were sent later.
	Reordered float64
	// Empty makes a short poll of a standard queue return nothing although messages are available.
	Empty float64
	// Lost fails a receive after it took effect. Its messages stay in flight until their visibility timeout expires.
	Lost float64
	// Partial fails individual entries of a batch request.
	Partial float64
	// Unavailable rejects a request that works with messages with status 503, without executing it.
	Unavailable float64
	// Throttled rejects a request that works with messages with RequestThrottled, without executing it.
	Throttled float64
	// Lagging makes GetQueueAttributes return the message counts from an earlier request.
	Lagging float64
}

// Chaos starts injecting faults that SQS permits but rarely shows. The zero Rates selects the default rates, between 2 and 30 percent per
// fault. Each injected fault is written to the test's log.
//
// Whether a request gets a fault depends only on the seed, the queue, the action, and the number of earlier requests with that action and
// queue. A worker with one connection therefore sees the same faults for the same seed. Faults cost each message at most one extra
// delivery. [Server.Messages] and [Server.Purge] are not affected.
func (s *Server) Chaos(seed uint64, rates Rates) {
	s.t.Helper()
	plan := chaos.Plan{Seed: seed, Rates: chaos.Rates(rates)}
	if rates == (Rates{}) {
		plan.Rates = chaos.DefaultRates()
	}
	if err := plan.Rates.Check(); err != nil {
		s.t.Fatalf("sqsdtest: %v", err)
	}
	s.queues.StartChaos(plan)
}

// StopChaos stops the fault injection that [Server.Chaos] started.
func (s *Server) StopChaos() { s.queues.StopChaos() }

// Calm is the older name of [Server.StopChaos].
func (s *Server) Calm() { s.StopChaos() }

package invariants

import (
	"sqsd/model"
	"sqsd/model/spec"
)

// Check returns the violations that clients could observe. A log, if present, only resolves unknown outcomes. Each check looks at
// individual messages or requests, so the total time is O(n log n). A correct server always passes, whatever happened between a request
// and its response, and whatever its clock error within the tolerance.
func Check(h *model.History) []*model.Violation {
	vs := CheckResponseTypes(h)
	if len(vs) > 0 {
		return vs
	}

	s := newIndex(spec.Resolve(h))
	for _, check := range []func(*index){
		eachMessage(checkOrigin),       // every delivered message was sent
		eachMessage(checkOneEffect),    // a send stores one message
		eachMessage(checkReceipts),     // receive counts are consistent
		eachMessage(checkHolders),      // a message in flight is not delivered again
		eachQueue(checkDeletes),        // no delivery after a delete
		checkStale,                     // stale handles have no effect
		eachMessage(checkTimes),        // delays and retention
		eachMessage(checkLongDelays),   // only a tag allows them
		eachMessage(checkClears),       // purges and deleted queues
		eachMessage(checkMoves),        // dead-letter moves and tasks
		checkFanOut,                    // one copy for each subscription, in order
		eachMessage(checkLost),         // no acknowledged send is lost
		eachQueue(checkEmpty),          // no receive is falsely empty, long polls are prompt
		eachQueue(checkDeliveryLimits), // the delivery rate and the in-flight limit
		eachQueue(checkOrder),          // visible messages are delivered in send order
		eachQueue(checkTenants),        // the tenants of a fair queue share its consumers
		eachQueue(checkGroups),         // order within a message group
		eachQueue(checkSequence),       // sequence numbers increase
		eachQueue(checkDedup),          // one message per deduplication ID and window
		checkAttempts,                  // a retried receive returns the same response
		eachQueue(checkCounters),       // counters are within bounds
		checkDeletedName,               // requests to a deleted queue fail
		checkListings,                  // listings are complete
		eachQueue(checkPolicies),       // dead-letter queues allow their sources
		checkTaskSources,               // move tasks start from dead-letter queues
	} {
		check(s)
	}
	return s.violations
}

// eachMessage applies a check that returns a message's first violation to all messages.
func eachMessage(check func(*index, *seenMessage) *model.Violation) func(*index) {
	return func(s *index) {
		for _, m := range s.messages {
			s.report(check(s, m))
		}
	}
}

// eachQueue applies a check to all queues.
func eachQueue(check func(*index, *queueIndex)) func(*index) {
	return func(s *index) {
		for _, q := range s.queues {
			check(s, q)
		}
	}
}

// violated returns a violation of an invariant.
func violated(p model.Guarantee, queue, message, words string, values ...any) *model.Violation {
	return model.NewViolation(model.ByInvariants, p, queue, spec.RealID(message), words, values...)
}

// violated returns a violation that concerns the message.
func (m *seenMessage) violated(p model.Guarantee, words string, values ...any) *model.Violation {
	return violated(p, m.queue, m.id, words, values...)
}

// report records the violation, if there is one, with the operations that are its evidence.
func (s *index) report(v *model.Violation, evidence ...int) {
	if v != nil {
		s.violations = append(s.violations, v.By(evidence...))
	}
}

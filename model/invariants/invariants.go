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
	for _, check := range []func(*index) []*model.Violation{
		checkOrigin,      // nothing from nowhere
		checkOneEffect,   // one send, one message
		checkReceipts,    // receive counts
		checkHolders,     // no two holders at once
		checkDeletes,     // no delivery after a delete
		checkStale,       // old handles do nothing
		checkTimes,       // delays and retention
		checkClears,      // purges and deleted queues
		checkMoves,       // dead-letter moves and tasks
		checkFanOut,      // one copy for each subscription, in order
		checkLost,        // no acknowledged send is lost
		checkEmpty,       // no receive is falsely empty, long polls are prompt
		checkOrder,       // send order among the visible
		checkGroups,      // order within a message group
		checkSequence,    // sequence numbers go up
		checkDedup,       // one message per deduplication id and window
		checkAttempts,    // a repeated receive has the same response
		checkCounters,    // counters are possible
		checkDeletedName, // a deleted queue answers nothing
		checkListings,    // listings leave out nothing
		checkPolicies,    // redrive policies name queues that permit them
		checkTaskSources, // move tasks empty dead-letter queues
	} {
		vs = append(vs, check(s)...)
	}
	return vs
}

// violated returns a violation of an invariant.
func violated(p model.Guarantee, queue, message, words string, values ...any) *model.Violation {
	return model.NewViolation(model.ByInvariants, p, queue, message, words, values...)
}

// Package sessions deduplicates the calls that are forwarded to a leader. The network may duplicate frames. A [Table] ensures that a call
// executes at most once, and is never rejected as unexecuted if a duplicate has executed.
//
// The type parameter C is the leader's state for a call in progress. Its zero value means none.
package sessions

import (
	"slices"

	"sqsd/node/task/hook"
	"sqsd/node/topology"
)

const (
	// rememberedTerms is the number of terms that a Table retains. A node outside the shard learns of leader changes late, and may still
	// forward to an earlier term.
	rememberedTerms = 4
	// detailedSessions is how many sessions of each node keep a record for each call. Boots are random numbers, so a late frame of an old
	// boot looks like the first of a new one. An older session therefore keeps its low-water mark, and the latest may not be the live one.
	detailedSessions = 3
	// forgetBatch is how far the low-water mark must advance before a session scans its calls.
	forgetBatch = 256
)

// Table has the sessions of a replica's most recent terms as leader. Start must precede any other call.
type Table[C any] struct {
	terms []term[C] // oldest first
}

type term[C any] struct {
	number   uint64
	sessions map[topology.NodeID][]*Session[C] // in the order of their first frames
}

// Session has the calls from one boot of a forwarding replica, in one term. Their IDs are unique within the session.
type Session[C any] struct {
	boot  uint64
	low   uint64       // the sender no longer waits for IDs below this one
	calls map[uint64]C // a zero value is a tombstone: the call has completed, or was canceled before it arrived
}

// Start begins a term, and forgets the oldest one if necessary.
func (t *Table[C]) Start(number uint64) {
	t.terms = append(t.terms[max(0, len(t.terms)+1-rememberedTerms):], term[C]{number, map[topology.NodeID][]*Session[C]{}})
}

// In returns a sender's session in a term, or nil if that term is not retained.
func (t *Table[C]) In(number uint64, from topology.NodeID, boot uint64) *Session[C] {
	if i := slices.IndexFunc(t.terms, func(s term[C]) bool { return s.number == number }); i >= 0 {
		return t.terms[i].session(from, boot)
	}
	return nil
}

// Latest returns a sender's session in the latest term.
func (t *Table[C]) Latest(from topology.NodeID, boot uint64) *Session[C] {
	return t.terms[len(t.terms)-1].session(from, boot)
}

func (t *term[C]) session(from topology.NodeID, boot uint64) *Session[C] {
	all := t.sessions[from]
	for _, s := range slices.Backward(all) {
		if s.boot == boot {
			return s
		}
	}

	if len(all) >= detailedSessions {
		all[len(all)-detailedSessions].forgetAll()
	}
	s := &Session[C]{boot: boot, calls: map[uint64]C{}}
	t.sessions[from] = append(all, s)
	return s
}

// Has reports whether a call must be ignored, because it is a duplicate, was canceled or is below the low-water mark.
func (s *Session[C]) Has(id uint64) bool {
	_, ok := s.calls[id]
	return ok || id < s.low
}

// Begin records a call for which Has is false.
func (s *Session[C]) Begin(id uint64, call C) { s.calls[id] = call }

// Call returns a call in progress, or the zero value.
func (s *Session[C]) Call(id uint64) C { return s.calls[id] }

// End leaves a tombstone for a call, which frees its request. A call that has yet to arrive will never execute.
func (s *Session[C]) End(id uint64) {
	if id >= s.low {
		var tombstone C
		s.calls[id] = tombstone
	}
}

// Len returns the number of calls in progress and tombstones.
func (s *Session[C]) Len() int { return len(s.calls) }

// Forget drops the calls with IDs below the sender's low-water mark. To amortize the scan, it waits until the mark has advanced far enough.
func (s *Session[C]) Forget(low uint64, hooks hook.Func) {
	if low <= s.low {
		return
	}
	if low <= s.low+forgetBatch && !hooks.Fires(hook.ForgetCalls) {
		return
	}

	for id := range s.calls { // order: deletions commute
		if id < low {
			delete(s.calls, id)
		}
	}
	s.low = low
}

// forgetAll raises the low-water mark above all calls, which a sender that has restarted will never do.
func (s *Session[C]) forgetAll() {
	for id := range s.calls { // order: a maximum
		s.low = max(s.low, id+1)
	}
	s.calls = map[uint64]C{} // a cleared map would keep its memory
}

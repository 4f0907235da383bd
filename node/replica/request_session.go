package replica

import (
	"slices"

	"sqsd/node/task/hook"
	"sqsd/node/topology"
)

// sessionTable deduplicates the calls that were forwarded to this replica in its most recent terms as leader. The network may duplicate
// frames. The table ensures that a call executes at most once, and is never rejected as unexecuted if a duplicate of it has executed.
type sessionTable struct{ terms []termSessions } // oldest term first

// rememberedTerms is the number of terms that a sessionTable retains. A node outside the shard learns of leader changes late, and may still
// forward to an earlier term.
const rememberedTerms = 4

type termSessions struct {
	term uint64
	seen map[topology.NodeID][]*seenCalls // in the order of their first frames
}

// detailedSessions is how many sessions of each node keep a record for each call. Boots are random numbers, so a late frame of an old one
// looks like the first of a new one: an older session therefore keeps its low-water mark, and the latest one may not be the live one.
const detailedSessions = 3

// seenCalls is a session: the calls from one boot of a forwarding replica. Their ids are unique within it.
type seenCalls struct {
	boot  uint64
	low   uint64               // the sender no longer waits for ids below this one
	calls map[uint64]operation // the value is nil if the call has completed, or was canceled before it arrived
}

func (t *sessionTable) start(term uint64) {
	t.terms = append(t.terms[max(0, len(t.terms)+1-rememberedTerms):], termSessions{term, map[topology.NodeID][]*seenCalls{}})
}

func (t *sessionTable) latest() *termSessions { return &t.terms[len(t.terms)-1] }

// in returns the sessions of a term, or nil if that term is not retained.
func (t *sessionTable) in(term uint64) *termSessions {
	if i := slices.IndexFunc(t.terms, func(s termSessions) bool { return s.term == term }); i >= 0 {
		return &t.terms[i]
	}
	return nil
}

func (t *termSessions) of(from topology.NodeID, boot uint64) *seenCalls {
	all := t.seen[from]
	for _, c := range slices.Backward(all) {
		if c.boot == boot {
			return c
		}
	}

	if len(all) >= detailedSessions {
		all[len(all)-detailedSessions].forgetAll()
	}
	c := &seenCalls{boot: boot, calls: map[uint64]operation{}}
	t.seen[from] = append(all, c)
	return c
}

// has reports whether a call must be ignored, because it is a duplicate, was canceled or is below the low-water mark.
func (c *seenCalls) has(id uint64) bool {
	_, ok := c.calls[id]
	return ok || id < c.low
}

// forget drops the calls with ids below low. To amortize the scan, it waits until the mark has advanced far enough.
func (c *seenCalls) forget(low uint64, hooks hook.Func) {
	if low <= c.low {
		return
	}
	if low <= c.low+256 && !hooks.Fires(hook.ForgetCalls) {
		return
	}

	for id := range c.calls { // order: deletions commute
		if id < low {
			delete(c.calls, id)
		}
	}
	c.low = low
}

// forgetAll raises the low-water mark above all calls, which a sender that has restarted will never do.
func (c *seenCalls) forgetAll() {
	for id := range c.calls { // order: a maximum
		c.low = max(c.low, id+1)
	}
	c.calls = map[uint64]operation{} // a cleared map would keep its memory
}

// end replaces a call's operation with a tombstone, which frees its request.
func (c *seenCalls) end(id uint64) {
	if id >= c.low {
		c.calls[id] = nil
	}
}

// forwardedCall is the requester of a call that another replica has forwarded.
type forwardedCall struct {
	node topology.NodeID
	boot uint64
	id   uint64 // assigned by the forwarding replica
	seen *seenCalls
}

// receiveCancel cancels a forwarded call. If the cancellation has overtaken the call, it leaves a tombstone so that the call never
// executes.
func (s *service) receiveCancel(from topology.NodeID, f cancelFrame) {
	seen := s.sessions.latest().of(from, f.boot)
	if q := seen.calls[f.id]; q != nil {
		q.drop(s)
	} else {
		seen.end(f.id)
	}
}

// messageFraming covers a received message's ID, handle and attribute names.
const messageFraming = 320

package queue

import (
	"strings"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/heap"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// inFlightSet holds the state, but not the body, of every in-flight message of a queue. Receives stop adding to it at Limits.MaxInFlight.
// Invariant: each message of byOrdinal is in exactly one of the heaps.
type inFlightSet struct {
	byOrdinal map[uint64]*state // nil until the first receive
	held      heap.Heap[*state] // the messages whose visibility timeout runs
	inBackoff heap.Heap[*state] // the messages whose retry backoff runs, by backoff round and then by its end
	grouped   holdings          // the held messages of a standard queue, counted by tenant
	// endedBackoffRound counts the requests to retry now, each of which ends a backoff round. A message that enters backoff joins the next
	// round, and is due at once when that round ends.
	endedBackoffRound uint64
	expected          uint64 // the count from the counters record, which loading verifies
}

func newInFlightSet() inFlightSet {
	less := func(a, b *state) bool {
		if a.backoffRound != b.backoffRound {
			return a.backoffRound < b.backoffRound
		}
		return endsBefore(a, b)
	}
	byEnd := heap.New(less, func(s *state) *int { return &s.slot })
	return inFlightSet{held: byEnd, inBackoff: byEnd}
}

func endsBefore(a, b *state) bool {
	if a.until != b.until {
		return a.until < b.until
	}
	return a.ordinal < b.ordinal
}

func (f *inFlightSet) len() int { return f.held.Len() + f.inBackoff.Len() }

// all yields the messages in no particular order.
func (f *inFlightSet) all(yield func(*state) bool) {
	for _, items := range [...][]*state{f.held.Items(), f.inBackoff.Items()} {
		for _, s := range items {
			if !yield(s) {
				return
			}
		}
	}
}

// first returns the message whose timeout or backoff ends first, or nil.
func (f *inFlightSet) first() (s *state) {
	if f.inBackoff.Len() > 0 {
		s = f.inBackoff.Min()
	}
	if f.held.Len() == 0 {
		return s
	}

	isBackoffFirst := s != nil && (f.isRetriedNow(s) || !endsBefore(f.held.Min(), s))
	if !isBackoffFirst {
		s = f.held.Min()
	}
	return s
}

func (f *inFlightSet) isRetriedNow(s *state) bool {
	return s.isInBackoff() && s.backoffRound <= f.endedBackoffRound
}

// nextEnd returns when the first message is due, or never.
func (f *inFlightSet) nextEnd() wire.Time {
	switch s := f.first(); {
	case s == nil:
		return never
	case f.isRetriedNow(s):
		return 1 // not 0, the time of a recovery's entries, in which no timer may fire
	default:
		return s.until
	}
}

func (f *inFlightSet) heapOf(s *state) *heap.Heap[*state] {
	if s.isInBackoff() {
		return &f.inBackoff
	}
	return &f.held
}

// find returns a message in flight, or nil.
func (f *inFlightSet) find(ordinal uint64) *state { return f.byOrdinal[ordinal] }

// codeCount codes the size of the set as part of the queue's counters record.
func (f *inFlightSet) codeCount(c *codec.Coder) {
	n := uint64(f.len())
	c.Uint(&n)
	if c.Reading() {
		f.expected = n
	}
}

func (q *queue) addInFlight(s *state) {
	f := &q.inFlight
	if f.byOrdinal == nil {
		f.byOrdinal = map[uint64]*state{}
	}
	f.byOrdinal[s.ordinal] = s
	f.heapOf(s).Push(s)
	q.countHeld(s, 1)
}

// hide indexes a detached message according to its deadlines: as held, as in backoff, or as visible if both have passed.
func (m *Machine) hide(q *queue, s *state) {
	// Only a repair passes a message that is already in backoff. A repair resets the count of backoff rounds, so renumber the message.
	if s.until <= m.now || s.isInBackoff() {
		s.until = s.visibleAt()
		s.backoff = 0
		s.backoffRound = q.inFlight.endedBackoffRound + 1
		if s.token != 0 {
			m.shortenWaits(q, s)
		}
	}

	if s.until <= m.now {
		s.backoffRound = 0
		m.makeVisible(q, s)
		return
	}

	s.group = strings.TrimPrefix(s.group, retryPrefix) // the record stays valid in every format
	q.addInFlight(s)
	m.put(keys.Numbered(m.key[:0], q.keyspace, keys.InFlight, s.ordinal), withGroup{s})
}

// unhide removes a message from the in-flight set without making it visible. The caller must call hide or shortenWaits.
func (m *Machine) unhide(q *queue, s *state) {
	delete(q.inFlight.byOrdinal, s.ordinal)
	q.inFlight.heapOf(s).Remove(s)
	q.countHeld(s, -1)
	s.slot = 0
	m.store.Delete(keys.Numbered(m.key[:0], q.keyspace, keys.InFlight, s.ordinal))
}

// endTimeouts ends up to limit visibility timeouts and backoffs that are due, and returns their number.
func (m *Machine) endTimeouts(q *queue, limit int) (n int) {
	for ; n < limit && q.inFlight.nextEnd() <= m.now && m.err == nil; n++ {
		s := q.inFlight.first()
		m.unhide(q, s)
		s.until = min(s.until, m.now)
		if s.visibleAt() <= m.now {
			m.emit(q, s.ordinal, Event{Kind: VisibilityExpired, At: s.visibleAt()})
		}
		m.hide(q, s)
	}
	return n
}

func (m *Machine) loadInFlight(q *queue) {
	lo, hi := keys.Prefix(nil, q.keyspace, keys.InFlight), keys.Prefix(nil, q.keyspace, keys.InFlight+1)
	m.each(lo, hi, func(key, value []byte) (bool, error) {
		s := &state{ordinal: keys.LastNumber(key)}
		err := m.coder.Read(string(value), withGroup{s})
		q.addInFlight(s)
		return true, err
	})
}

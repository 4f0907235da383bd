package queue

import (
	"strings"

	"sqsd/node/codec"
	"sqsd/wire"
)

// inFlightSet holds the state, but not the body, of every in-flight message of a queue. Receives stop adding to it at Limits.MaxInFlight.
// Invariant: byOrdinal and byEnd contain the same messages.
type inFlightSet struct {
	byOrdinal map[uint64]*state // nil until the first receive
	byEnd     heap[*state]      // ordered by visibility deadline
	expected  uint64            // the count from the counters record, which loading verifies
}

func newInFlightSet() inFlightSet {
	return inFlightSet{
		byEnd: heap[*state]{
			less: func(a, b *state) bool { return a.until < b.until || a.until == b.until && a.ordinal < b.ordinal },
			slot: func(s *state) *int { return &s.slot },
		},
	}
}

func (f *inFlightSet) len() int { return f.byEnd.len() }

// first returns the message with the earliest deadline. The set must not be empty.
func (f *inFlightSet) first() *state { return f.byEnd.min() }

// nextEnd returns the earliest deadline, or never.
func (f *inFlightSet) nextEnd() wire.Time {
	if f.len() == 0 {
		return never
	}
	return f.first().until
}

// find returns a message in flight, or nil.
func (f *inFlightSet) find(ordinal uint64) *state { return f.byOrdinal[ordinal] }

// codeCount codes the size of the set as part of the queue's counters record.
func (f *inFlightSet) codeCount(c *codec.Coder) {
	n := uint64(f.len())
	if c.Uint(&n); c.Reading() {
		f.expected = n
	}
}

func (f *inFlightSet) add(s *state) {
	if f.byOrdinal == nil {
		f.byOrdinal = map[uint64]*state{}
	}
	f.byOrdinal[s.ordinal] = s
	f.byEnd.push(s)
}

// hide puts a message in flight until s.until. If that deadline has passed, the message becomes visible immediately.
func (m *Machine) hide(q *queue, s *state) {
	if s.until <= m.now {
		m.makeVisible(q, s)
		return
	}
	s.group = strings.TrimPrefix(s.group, retryPrefix) // the record stays valid in every format
	q.inFlight.add(s)
	m.put(numberKey(m.key[:0], q.keyspace, classInFlight, s.ordinal), withGroup{s})
}

// unhide removes a message from the in-flight set without making it visible.
func (m *Machine) unhide(q *queue, s *state) {
	delete(q.inFlight.byOrdinal, s.ordinal)
	q.inFlight.byEnd.remove(s)
	s.slot = 0
	m.store.Delete(numberKey(m.key[:0], q.keyspace, classInFlight, s.ordinal))
}

// endTimeouts makes up to limit messages whose visibility timeout has expired visible, and returns their number.
func (m *Machine) endTimeouts(q *queue, limit int) (n int) {
	for ; n < limit && q.inFlight.nextEnd() <= m.now && m.err == nil; n++ {
		s := q.inFlight.first()
		m.emit(q, s.ordinal, Event{Kind: VisibilityExpired, At: s.until})
		m.unhide(q, s)
		m.makeVisible(q, s)
	}
	return n
}

func (m *Machine) loadInFlight(q *queue) {
	lo, hi := classKey(nil, q.keyspace, classInFlight), classKey(nil, q.keyspace, classInFlight+1)
	m.each(lo, hi, func(key, value []byte) (bool, error) {
		s := &state{ordinal: lastNumber(key)}
		err := m.coder.Read(string(value), withGroup{s})
		q.inFlight.add(s)
		return true, err
	})
}

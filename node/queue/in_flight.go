package queue

import "sqsd/node/codec"

// flight are the messages in flight: received, not deleted, and their visibility timeout runs. They are in memory without
// their bodies. Limits.MaxInFlight bounds their number.
type flight struct {
	byOrdinal map[uint64]*state // nil until the first receive
	byEnd     heap[*state]      // of the visibility timeout
	expected  uint64            // how many the store must have
}

func newFlight() flight {
	return flight{
		byEnd: heap[*state]{
			less: func(a, b *state) bool { return a.until < b.until || a.until == b.until && a.ordinal < b.ordinal },
			slot: func(s *state) *int { return &s.slot },
		},
	}
}

func (f *flight) len() int { return f.byEnd.len() }

// first is the message whose timeout ends first. There must be one.
func (f *flight) first() *state { return f.byEnd.min() }

// find returns a message in flight, or nil.
func (f *flight) find(ordinal uint64) *state { return f.byOrdinal[ordinal] }

// codeCount is the number of messages in flight, in the record of the queue's counters.
func (f *flight) codeCount(c *codec.Coder) {
	n := uint64(f.len())
	if c.Uint(&n); c.Reading() {
		f.expected = n
	}
}

func (f *flight) add(s *state) {
	if f.byOrdinal == nil {
		f.byOrdinal = map[uint64]*state{}
	}
	f.byOrdinal[s.ordinal] = s
	f.byEnd.push(s)
}

// hide puts a message in flight until s.until. If that is over, the message becomes visible at once.
func (m *Machine) hide(q *queue, s *state) {
	if s.until <= m.now {
		m.makeVisible(q, s)
		return
	}
	q.inFlight.add(s)
	m.put(numberKey(m.key[:0], q.keyspace, classInFlight, s.ordinal), withGroup{s})
}

// unhide removes a message from those in flight.
func (m *Machine) unhide(q *queue, s *state) {
	delete(q.inFlight.byOrdinal, s.ordinal)
	q.inFlight.byEnd.remove(s)
	s.slot = 0
	m.store.Delete(numberKey(m.key[:0], q.keyspace, classInFlight, s.ordinal))
}

// endTimeouts makes messages visible whose visibility timeout is over, and returns their number.
func (m *Machine) endTimeouts(q *queue) (n int) {
	for ; q.inFlight.len() > 0 && q.inFlight.first().until <= m.now && m.err == nil; n++ {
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

package queue

import (
	"encoding/binary"

	"sqsd/node/codec"
	"sqsd/wire"
)

// state is what changes about a message: who has received it, and until when it is in flight. Fresh messages have none. It is
// stored where the message is: in its group, among those in flight, or among the delayed ones.
type state struct {
	ordinal  uint64
	group    string
	sent     wire.Time // only if it is in queue.ages, else 0
	first    wire.Time // first receipt, maybe in another queue
	last     wire.Time // last receipt here
	until    wire.Time // end of its visibility timeout
	receives uint32
	token    uint64 // of the last receipt; 0 if it was never received here
	attempt  uint64 // number of the last receive, if it had an attempt id, else 0
	changed  bool   // its visibility was changed since that receive; entries of the first format set attempt to 0 instead
	stays    bool   // its dead-letter queue did not exist: it is delivered once more before it moves again

	slot int // in flight.byEnd
}

// isKnown says whether anything has changed since the message was sent.
func (s *state) isKnown() bool { return s.receives > 0 || s.token != 0 || s.sent != 0 || s.stays }

// Code implements codec.Record.
func (s *state) Code(c *codec.Coder) {
	if changed := c.Extension(codec.FormatStrictReceiveRetries, s.changed); c.Reading() {
		s.changed = changed
	}
	known := s.isKnown()
	if c.Bool(&known); !known {
		return
	}
	c.Time(&s.sent)
	c.Time(&s.first)
	c.Time(&s.last)
	c.Time(&s.until)
	c.Uint32(&s.receives)
	c.Word(&s.token)
	c.Uint(&s.attempt)
	c.Bool(&s.stays)
}

// position, prefix and find are for a visible message in its group.
func (s *state) position() position { return position{first: s.ordinal} }

func (s *state) prefix(dst []byte, keyspace uint64) []byte {
	return append(append(classKey(dst, keyspace, classVisible), s.group...), 0)
}

func (s *state) find(key []byte) {
	s.ordinal = lastPosition(key).first
	if end := len(key) - positionLen - 1; end > prefixLen {
		s.group = string(key[prefixLen:end])
	}
}

// withGroup is the record of a state whose key does not name the group.
type withGroup struct{ *state }

// Code implements codec.Record.
func (s withGroup) Code(c *codec.Coder) {
	c.String(&s.group)
	s.state.Code(c)
}

// ownGroup is the id of the group that a message without a message group id gets when it becomes visible again. So it takes
// turns with the others, and does not keep them waiting when it fails again and again. No message group id looks like this.
func ownGroup(ordinal uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte{1}, ordinal))
}

// visibleState returns a visible message that is not fresh, or nil.
func (m *Machine) visibleState(q *queue, at *stored) *state {
	if q.visible == q.freshCount {
		return nil
	}
	s := &state{ordinal: at.ordinal, group: at.group}
	if m.get(elementKey(m.key[:0], q.keyspace, s), s) {
		return s
	}
	if q.isFIFO || at.group != "" {
		return nil
	}
	return m.returnedState(q, at.ordinal)
}

// returnedState returns a message from its ownGroup, or nil.
func (m *Machine) returnedState(q *queue, ordinal uint64) *state {
	s := &state{ordinal: ordinal, group: ownGroup(ordinal)}
	if !m.get(elementKey(m.key[:0], q.keyspace, s), s) {
		return nil
	}
	return s
}

// receivedState returns a message that was received, or nil. In a FIFO queue it finds only messages in flight.
func (m *Machine) receivedState(q *queue, ordinal uint64) *state {
	s := q.inFlight.find(ordinal)
	if s != nil || q.isFIFO || q.turns.count == 0 {
		return s
	}
	if s = m.returnedState(q, ordinal); s != nil {
		return s
	}
	if at, ok := m.storedFrom(q, ordinal); ok && at.ordinal == ordinal && at.group != "" {
		return m.visibleState(q, &at)
	}
	return nil
}

func (m *Machine) exists(q *queue, ordinal uint64) bool {
	return m.has(numberKey(m.key[:0], q.keyspace, classMessage, ordinal))
}

// takeOut takes a message from those in flight, or from the visible ones that are not fresh. The caller must call updateGroup.
func (m *Machine) takeOut(q *queue, s *state) *group {
	g := m.group(q, s.group)
	if q.inFlight.find(s.ordinal) != nil {
		m.unhide(q, s)
	} else {
		g.visible.remove(m, q.keyspace, s)
	}
	return g
}

// erase deletes the record of a message that was taken out.
func (m *Machine) erase(q *queue, s *state) {
	if s.sent != 0 {
		q.ages.remove(m, q.keyspace, &age{s.sent, s.ordinal})
	}
	q.sizes.remove(s.ordinal)
	m.store.Delete(numberKey(m.key[:0], q.keyspace, classMessage, s.ordinal))
}

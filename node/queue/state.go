package queue

import (
	"sqsd/node/codec"
	"sqsd/wire"
)

// state is the mutable part of a message: its receive history and visibility deadline. Invariant: a fresh message has no state, and every
// other message has it in exactly one index: visible, in flight or delayed.
type state struct {
	ordinal  uint64
	group    string
	sent     wire.Time // the send time if the message is in queue.ages, and otherwise 0
	first    wire.Time // time of the first receive, possibly from another queue
	last     wire.Time // time of the latest receive from this queue
	until    wire.Time // the end of the visibility timeout, or of the backoff once that has begun
	backoff  wire.Time // the length of a backoff that has not begun yet
	round    uint64    // nonzero while the message is in backoff; see inFlightSet.endedRounds
	receives uint32
	// token identifies the latest receive. It is 0 if the message was never received from this queue. A release replaces it.
	token uint64
	// hasSizedHandle is true if the handle of the latest receive has the message's size. That handle keeps its form across an upgrade.
	hasSizedHandle bool
	// attempt is the attempt.number of the latest receive, or 0 if that had no attempt ID.
	attempt uint64
	// changed is true if the visibility was changed since that attempt. Format 1 clears attempt instead.
	changed bool
	// deliverFirst exempts the next receive from the redrive policy. It is set for a dead letter that has arrived, or was rejected.
	deliverFirst bool

	slot int // the message's index in its heap of inFlightSet
}

func (s *state) isInBackoff() bool { return s.round != 0 }

// visibleAt returns when a hidden message becomes visible.
func (s *state) visibleAt() wire.Time { return s.until + s.backoff }

// hasHistory reports whether the state differs from that of a newly sent message.
func (s *state) hasHistory() bool {
	return s.receives > 0 || s.token != 0 || s.sent != 0 || s.deliverFirst
}

// layout returns the oldest layout that can hold the state.
func (s *state) layout() codec.Format {
	switch {
	case s.hasSizedHandle:
		return codec.FormatExactSizes
	case s.backoff != 0 || s.round != 0:
		return codec.FormatDeliveryLimits
	case s.changed:
		return codec.FormatStrictReceiveRetries
	}
	return codec.Format1
}

// Code implements codec.Record.
func (s *state) Code(c *codec.Coder) {
	format := s.layout()
	c.FormatUpTo((*byte)(&format), byte(codec.FormatExactSizes))
	if c.Reading() {
		s.hasSizedHandle = format >= codec.FormatExactSizes
	}
	if format >= codec.FormatDeliveryLimits {
		c.Bool(&s.changed)
		c.Time(&s.backoff)
		c.Uint(&s.round)
	} else if c.Reading() {
		s.changed = format >= codec.FormatStrictReceiveRetries
		s.backoff = 0
		s.round = 0
	}
	if format != s.layout() {
		c.Fail(codec.ErrNumber)
	}

	known := s.hasHistory()
	c.Bool(&known)
	if !known {
		return
	}

	c.Time(&s.sent)
	c.Time(&s.first)
	c.Time(&s.last)
	c.Time(&s.until)
	c.Uint32(&s.receives)
	c.Word(&s.token)
	c.Uint(&s.attempt)
	c.Bool(&s.deliverFirst)
}

// position, prefix and parseKey implement element for group.visible.
func (s *state) position() position { return position{first: s.ordinal} }

func (s *state) prefix(dst []byte, keyspace uint64) []byte {
	return append(append(classKey(dst, keyspace, classVisible), s.group...), 0)
}

func (s *state) parseKey(key []byte) {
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

// visibleState returns the state of a visible message, or nil if the message is fresh or not visible.
func (m *Machine) visibleState(q *queue, at *stored) *state {
	if q.visible == q.freshCount {
		return nil
	}
	switch s := m.stateIn(q, at.group, at.ordinal); {
	case s != nil || q.isFIFO:
		return s
	case at.group == "":
		return m.stateIn(q, ownGroup(at.ordinal), at.ordinal)
	}
	return m.stateIn(q, retryGroup(at.group), at.ordinal)
}

// stateIn returns the state of a message that is visible in the given group, or nil.
func (m *Machine) stateIn(q *queue, group string, ordinal uint64) *state {
	s := &state{ordinal: ordinal, group: group}
	if !m.get(elementKey(m.key[:0], q.keyspace, s), s) {
		return nil
	}
	return s
}

// receivedState returns the state of a message that a receipt handle may refer to, or nil. In a FIFO queue it finds
// only in-flight messages.
func (m *Machine) receivedState(q *queue, ordinal uint64) *state {
	s := q.inFlight.find(ordinal)
	if s != nil || q.isFIFO || q.readyGroups() == 0 {
		return s
	}

	s = m.stateIn(q, ownGroup(ordinal), ordinal)
	if s != nil {
		return s
	}
	if at, ok := m.storedAt(q, ordinal); ok && at.group != "" {
		return m.visibleState(q, &at)
	}
	return nil
}

func (m *Machine) exists(q *queue, ordinal uint64) bool {
	return m.has(numberKey(m.key[:0], q.keyspace, classMessage, ordinal))
}

// detach removes an in-flight or visible message from its index and returns its group. The message must not be fresh. The caller must erase
// or reindex it, and call updateGroup.
func (m *Machine) detach(q *queue, s *state) *group {
	g := m.group(q, s.group)
	if q.inFlight.find(s.ordinal) != nil {
		m.unhide(q, s)
	} else {
		g.visible.remove(m, q.keyspace, s)
	}
	return g
}

// erase deletes the record of a detached message. size is the message's size, or 0 if that is unknown.
func (m *Machine) erase(q *queue, s *state, size uint64) {
	if s.sent != 0 {
		q.ages.remove(m, q.keyspace, &age{s.sent, s.ordinal})
	}
	m.deleteRecord(q, s.ordinal, size)
}

package queue

import (
	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/node/queue/internal/set"
	"sqsd/wire"
)

// state is the mutable part of a message: its receive history and visibility deadline. Invariant: a fresh message has no state, and every
// other message has it in exactly one index: visible, in flight or delayed.
//
// For example, a message is received at 0 s with a visibility timeout of 30 s and a retry backoff of 10 s, and is not deleted:
//
//	from  index               until  backoff  backoffRound
//	0 s   inFlight.held       30 s   10 s     0
//	30 s  inFlight.inBackoff  40 s   0        endedBackoffRound + 1
//	40 s  group.visible       40 s   0        0
type state struct {
	// ordinal identifies the message within its queue.
	ordinal uint64
	// group is the message group ID. A redelivery in a standard queue has an internal ID instead (order_turn.go): that of its ownGroup, or
	// that of its retryGroup while it is visible. It is empty while the message is scheduled.
	group string
	// sent is the send time if the message is in queue.ages, and otherwise 0. It lets a delete find that entry without reading the message.
	sent wire.Time
	// first is the time of the first receive, or 0. A dead letter keeps the one from its source queue.
	first wire.Time
	// last is the time of the latest receive from this queue, or 0. The 12-hour limit on the visibility timeout counts from it.
	last wire.Time
	// until is the end of the visibility timeout, or of the backoff once that has begun. It is not used to hide a delayed message.
	until wire.Time
	// backoff is the length of the backoff that will begin at until. Invariant: it is 0 if backoffRound is nonzero.
	backoff wire.Time
	// backoffRound is nonzero exactly while the message is in backoff. The backoff ends early once inFlightSet.endedBackoffRound reaches it.
	backoffRound uint64
	// receives is the ApproximateReceiveCount. A dead letter keeps the count from its source queue, and a release decrements it.
	receives uint32
	// token identifies the latest receive, so that only its receipt handle is current. It is 0 for a new message. A release replaces it, and
	// so does the return of a rejected transfer (see outboxEntry.isNew). In a standard queue, a message with a token is a redelivery.
	token uint64
	// hasSizedHandle is true if the handle of the latest receive has the message's size. That handle keeps its form across an upgrade.
	hasSizedHandle bool
	// attempt is the attempt.number of the latest receive, or 0 if that had no attempt ID or was released. It is 0 in a standard queue.
	attempt uint64
	// changed is true if the visibility was changed since that attempt, which can then no longer be retried. Format 1 clears attempt
	// instead. Invariant: it is false if attempt is 0.
	changed bool
	// deliverFirst exempts the next receive from the redrive policy, and that receive clears it. It is set for a dead letter that has
	// arrived in this queue, or that has returned to it because the dead-letter queue rejected it.
	deliverFirst bool

	// slot is the message's index in its heap of inFlightSet, or 0 if it is not in flight. It is not stored.
	slot int
}

func (s *state) isInBackoff() bool { return s.backoffRound != 0 }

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
	case s.backoff != 0 || s.backoffRound != 0:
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
		c.Uint(&s.backoffRound)
	} else if c.Reading() {
		s.changed = format >= codec.FormatStrictReceiveRetries
		s.backoff = 0
		s.backoffRound = 0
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

// Position, Prefix and ParseKey implement set.Element for group.visible.
func (s *state) Position() keys.Position { return keys.At(s.ordinal, 0) }

func (s *state) Prefix(dst []byte, keyspace uint64) []byte {
	return append(append(keys.Prefix(dst, keyspace, keys.Visible), s.group...), 0)
}

func (s *state) ParseKey(key []byte) {
	s.ordinal = keys.LastPosition(key).First
	if end := len(key) - keys.PositionLen - 1; end > keys.PrefixLen {
		s.group = string(key[keys.PrefixLen:end])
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
	if !m.get(set.Key(m.key[:0], q.keyspace, s), s) {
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
	return m.has(keys.Numbered(m.key[:0], q.keyspace, keys.Message, ordinal))
}

// detach removes an in-flight or visible message from its index and returns its group. The message must not be fresh. The caller must erase
// or reindex it, and call updateGroup.
func (m *Machine) detach(q *queue, s *state) *group {
	g := m.group(q, s.group)
	if q.inFlight.find(s.ordinal) != nil {
		m.unhide(q, s)
	} else {
		g.visible.Remove(m.sets(), q.keyspace, s)
	}
	return g
}

// erase deletes the record of a detached message. size is the message's size, or 0 if that is unknown.
func (m *Machine) erase(q *queue, s *state, size uint64) {
	if s.sent != 0 {
		q.ages.Remove(m.sets(), q.keyspace, &age{s.sent, s.ordinal})
	}
	m.deleteRecord(q, s.ordinal, size)
}

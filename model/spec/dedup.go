package spec

import (
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/wire"
)

// DedupWindow is how long a FIFO queue deduplicates a send, in ms from the first one.
const DedupWindow = 300_000

// fifoState is the state specific to FIFO queues.
type fifoState struct {
	last      string // the greatest sequence number so far
	sends     map[dedupKey]*message
	attempts  map[string]*attempt
	inTransit []*message // in transfer to other shards; they still block their message groups
	leaving   []*message // like inTransit, but the move task that sent them may send their successors
}

// dedupKey identifies a send within the deduplication scope that the queue had at the time.
type dedupKey struct {
	perGroup  bool
	group, id string // group is empty if the scope was the queue
}

func newFIFO(name string) *fifoState {
	if !wire.IsFIFO(name) {
		return nil
	}
	f := &fifoState{}
	f.forget()
	return f
}

func (f *fifoState) forget() {
	f.sends = map[dedupKey]*message{}
	f.attempts = map[string]*attempt{}
	f.inTransit = nil
	f.leaving = nil
}

// lacksDedupID reports whether a FIFO queue must reject a message because it has no deduplication ID.
func (q *queueState) lacksDedupID(o *wire.NewMessage) bool {
	if q.fifo == nil {
		return false
	}
	_, err := wire.DeduplicationID(o, q.attribute(wire.AttrContentBasedDedup) == "true")
	return err != nil
}

func (q *queueState) dedupIDOf(o *wire.NewMessage) string {
	id, _ := wire.DeduplicationID(o, true)
	return id
}

// sentBefore returns the messages that a send duplicates. There may be two after a change of the deduplication scope.
func (q *queueState) sentBefore(o *wire.NewMessage, now wire.Time) (originals []*message) {
	if q.fifo == nil {
		return nil
	}
	id := q.dedupIDOf(o)
	for _, key := range []dedupKey{{id: id}, {true, o.MessageGroupID, id}} {
		if m := q.fifo.sends[key]; m != nil && now < m.sentAt+DedupWindow {
			originals = append(originals, m)
		}
	}
	return originals
}

func (q *queueState) remember(m *message) {
	m.dedupID = q.dedupIDOf(m.content)
	m.sequenceFloor = q.fifo.last
	q.fifo.sends[q.dedupKey(m)] = m
}

func (q *queueState) dedupKey(m *message) dedupKey {
	if q.attribute(wire.AttrDedupScope) == "messageGroup" {
		return dedupKey{true, m.content.MessageGroupID, m.dedupID}
	}
	return dedupKey{id: m.dedupID}
}

// checkDuplicate checks that the response to a duplicate has the message ID and sequence number of the original.
func (s *Spec) checkDuplicate(q *queueState, originals []*message, result *wire.SendMessageResponse) *model.Violation {
	for _, m := range originals {
		s.learnID(m, result.MessageID)
		if m.id == result.MessageID {
			return s.learnSequence(m, result.SequenceNumber)
		}
	}

	m := originals[0]
	if s.ids[result.MessageID] == nil {
		return violated(model.AtMostOnce, q.name, result.MessageID,
			"deduplication ID %q was sent at %d as message %s, but its duplicate at %d was stored as well", m.dedupID, m.sentAt, m.id, s.now)
	}
	return violated(model.AtMostOnce, q.name, result.MessageID,
		"deduplication ID %q belongs to message %s, but the duplicate was acknowledged with a different message ID", m.dedupID, m.id)
}

// learnSequence checks and records a message's sequence number. In a FIFO queue it must have 20 digits, not start with zero, and exceed all
// earlier ones. A standard queue must not return one.
func (s *Spec) learnSequence(m *message, number string) *model.Violation {
	q := m.queue
	switch {
	case q.fifo == nil:
		if number != "" {
			return violated(model.Linearizable, q.name, m.id, "a standard queue returned sequence number %s", number)
		}
		return nil
	case m.sequence != "":
		if number != m.sequence {
			return violated(model.AtMostOnce, q.name, m.id, "its sequence number is %q, but was %s earlier", number, m.sequence)
		}
		return nil
	case !IsSequenceNumber(number):
		return violated(model.AtMostOnce, q.name, m.id, "sequence number %q does not have 20 digits", number)
	}

	floor := m.sequenceFloor
	i := slices.Index(q.messages, m)
	for j, other := range q.messages {
		switch {
		case i < 0 || j == i || other.sequence == "":
		case j < i:
			floor = max(floor, other.sequence)
		case other.sequence <= number:
			return outOfSequence(m, number, other.sequence)
		}
	}

	if number <= floor {
		return outOfSequence(m, number, floor)
	}

	m.sequence = number
	q.fifo.last = max(q.fifo.last, number)
	return nil
}

// IsSequenceNumber reports whether s is a well-formed sequence number: 20 digits, the first of which is not 0.
func IsSequenceNumber(s string) bool {
	return len(s) == 20 && s[0] != '0' && strings.Trim(s, "0123456789") == ""
}

func outOfSequence(m *message, number, other string) *model.Violation {
	return m.violated(model.AtMostOnce, "its sequence number %s is out of order relative to %s", number, other)
}

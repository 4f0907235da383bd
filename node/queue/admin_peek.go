package queue

import (
	"strconv"

	"sqsd/node/codec"
	"sqsd/wire"
)

// maxPeekBytes bounds the messages in a response, attributes included; the last one may exceed it.
const maxPeekBytes = 1 << 20

// peek returns a page of messages in any state, without receiving them.
func (m *Machine) peek(q *queue, req *wire.PeekRequest) Result {
	resp := &wire.PeekResponse{}
	limit := int(req.MaxResults.Or(10))
	size := 0
	add := func(s wire.PeekedMessage) (more bool) {
		resp.More = len(resp.Messages) == limit || size >= maxPeekBytes
		if resp.More {
			return false
		}
		resp.Messages = append(resp.Messages, s)
		size += wire.MessageSize(&wire.NewMessage{MessageBody: s.Message.Body, MessageAttributes: s.Message.MessageAttributes})
		return true
	}

	if req.Deleted {
		m.visitKept(q, req, add)
		if req.Since <= q.kept.evictedThrough {
			resp.EvictedThrough = q.kept.evictedThrough
		}
	} else {
		m.visit(q, req.After+1, add)
	}
	return Result{Response: resp}
}

func (m *Machine) peekOrigin(q *queue) origin {
	o := m.originOf(q)
	o.format = codec.FormatRetentionStart // no log has a peek's result, and a machine that was just opened does not know its format
	return o
}

// peeked is like describe, and adds when a dead letter has arrived.
func (r *message) peeked(o origin, s *state) wire.Message {
	seen := r.describe(o, s)
	if r.source != "" {
		seen.Attributes = seen.Attributes.With(wire.AttrDeadLetteredAt, strconv.FormatInt(int64(r.enqueued), 10))
	}
	return seen
}

// visit calls f with each message at or after ordinal from, until f returns false. It is read-only. A message includes its receipt handle
// only if the handle is usable: the message is in flight, or was received from a standard queue.
func (m *Machine) visit(q *queue, from uint64, f func(wire.PeekedMessage) (more bool)) {
	origin := m.peekOrigin(q)
	m.eachMessage(q, max(from, q.oldest.ordinal), func(at *stored, r *message) bool {
		s, now := m.locate(q, at)
		seen := wire.PeekedMessage{Position: at.ordinal, State: now, Message: r.peeked(origin, s)}

		neverReceived := s.token == 0 // in this queue; a dead letter keeps the receive count of its source
		if now != wire.InFlight && (q.isFIFO || neverReceived) {
			seen.Message.ReceiptHandle = ""
		}
		if now != wire.Visible {
			seen.Until = s.visibleAt()
			seen.InBackoff = s.isInBackoff()
		}
		return f(seen)
	})
}

// locate finds the state of a message. If the message is delayed, state.until is the end of its delay.
func (m *Machine) locate(q *queue, at *stored) (*state, wire.MessageState) {
	if wire.IsScheduled(at.ordinal) { // it has no history, so a scan need not read the index in random order
		return &state{ordinal: at.ordinal, until: at.due}, wire.Delayed
	}
	if s := q.inFlight.find(at.ordinal); s != nil {
		return s, wire.InFlight
	}
	if s := m.visibleState(q, at); s != nil {
		return s, wire.Visible
	}

	if !q.isFIFO && at.due <= m.now && !m.isDelayed(q, at) {
		return &state{ordinal: at.ordinal}, wire.Visible // a fresh message has no stored state
	}

	w := m.delayedState(q, at)
	w.until = q.endOfDelay(w)
	return &w.state, wire.Delayed
}

package queue

import (
	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/node/queue/internal/set"
	"sqsd/wire"
)

// delayed is the index entry of a delayed message. A standard queue delays each message individually. A FIFO queue has a single delay, and
// a change applies retroactively to every message that was never received (sqs-semantics 4.1).
type delayed struct {
	from wire.Time // the end of the delay in a standard queue, its start in a FIFO queue
	state
}

func (w *delayed) Position() keys.Position { return keys.At(uint64(w.from), w.ordinal) }

func (w *delayed) Prefix(dst []byte, keyspace uint64) []byte {
	return keys.Prefix(dst, keyspace, keys.Delayed)
}

func (w *delayed) ParseKey(key []byte) {
	p := keys.LastPosition(key)
	w.from, w.ordinal = wire.Time(p.First), p.Second
}

// Code implements codec.Record.
func (w *delayed) Code(c *codec.Coder) { withGroup{&w.state}.Code(c) }

// asDelayed returns the entry that represents a message in q.delayed.
func (q *queue) asDelayed(h *header, s *state) *delayed {
	if q.isFIFO {
		return &delayed{h.enqueued, *s}
	}
	return &delayed{h.due, *s}
}

// delayedState reads a delayed message.
func (m *Machine) delayedState(q *queue, at *stored) *delayed {
	w := q.asDelayed(&at.header, &state{ordinal: at.ordinal})
	m.get(set.Key(m.key[:0], q.keyspace, w), w)
	return w
}

func (q *queue) endOfDelay(w *delayed) wire.Time {
	if q.isFIFO {
		return w.from + wire.Time(q.delay)*second
	}
	return w.from
}

// nextEndOfDelay returns the earliest end of a delay, or never.
func (q *queue) nextEndOfDelay() wire.Time {
	if q.delayed.Len() == 0 {
		return never
	}
	return q.endOfDelay(q.delayed.At(0))
}

// isDelayed reports whether a message is in q.delayed. The time cannot tell, because the queue may be behind.
func (m *Machine) isDelayed(q *queue, at *stored) bool {
	w := q.asDelayed(&at.header, &state{ordinal: at.ordinal})
	return !w.Position().Before(q.delayed.First()) && m.has(set.Key(m.key[:0], q.keyspace, w))
}

// endDelays makes messages whose delay has elapsed visible until their cost reaches a budget, and returns that cost.
func (m *Machine) endDelays(q *queue, budget int) (cost int) {
	return m.endSomeDelays(q, budget, budget)
}

// endSomeDelays is like endDelays, and also limits the number of messages.
func (m *Machine) endSomeDelays(q *queue, limit, budget int) (cost int) {
	for n := 0; n < limit && cost < budget && q.nextEndOfDelay() <= m.now && m.err == nil; n++ {
		w := *q.delayed.At(0)
		if wire.IsScheduled(w.ordinal) {
			cost += m.enter(q, w.ordinal)
			continue
		}
		q.delayed.Remove(m.sets(), q.keyspace, &w)
		m.makeVisible(q, &w.state)
		cost++
	}
	return cost
}

// reapplyDelay runs one step of an increase of a FIFO queue's delay: it delays the visible messages that were never received and were sent
// within the new delay. Steps proceed from newest to oldest, so that a visible message never follows a delayed one in its group.
func (m *Machine) reapplyDelay(q *queue) {
	to := q.delayTo
	q.delayTo = 0
	if q.delay == 0 || q.oldest.ordinal >= to {
		return
	}

	from := to - min(to, uint64(m.stepSize()))
	within := m.enqueuedAfter(q, q.oldest.ordinal, to, m.now-wire.Time(q.delay)*second)
	m.eachStored(q, max(from, within), to, func(at stored) bool {
		if s := m.visibleState(q, &at); s != nil && s.token == 0 {
			m.probe(ProbeDelayIncreased)
			g := m.detach(q, s)
			q.delayed.Add(m.sets(), q.keyspace, q.asDelayed(&at.header, s))
			m.updateGroup(q, g)
		}
		return true
	})

	if s, ok := m.storedFrom(q, within); ok && s.ordinal < from {
		q.delayTo = from
	}
}

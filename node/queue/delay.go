package queue

import (
	"math"

	"sqsd/node/codec"
	"sqsd/wire"
)

// delayed is a message whose delay is not over. In a standard queue each message has its own delay. A FIFO queue has one for
// all: when it is changed, the new one holds for every message that was never received (sqs-semantics 4.1).
type delayed struct {
	from wire.Time // when the delay ends; in a FIFO queue, when it began
	state
}

func (w *delayed) position() position { return position{uint64(w.from), w.ordinal} }

func (w *delayed) prefix(dst []byte, keyspace uint64) []byte {
	return classKey(dst, keyspace, classDelayed)
}

func (w *delayed) find(key []byte) {
	p := lastPosition(key)
	w.from, w.ordinal = wire.Time(p.first), p.second
}

// Code implements codec.Record.
func (w *delayed) Code(c *codec.Coder) { withGroup{&w.state}.Code(c) }

// asDelayed is a message as it would be among the delayed ones.
func (q *queue) asDelayed(h *header, s *state) *delayed {
	if q.isFIFO {
		return &delayed{h.enqueued, *s}
	}
	return &delayed{h.due, *s}
}

// delayedState reads a delayed message.
func (m *Machine) delayedState(q *queue, at *stored) *delayed {
	w := q.asDelayed(&at.header, &state{ordinal: at.ordinal})
	m.get(elementKey(m.key[:0], q.keyspace, w), w)
	return w
}

func (q *queue) endOfDelay(w *delayed) wire.Time {
	if q.isFIFO {
		return w.from + wire.Time(q.delay)*second
	}
	return w.from
}

// endDelays makes messages visible whose delay is over, and returns their number.
func (m *Machine) endDelays(q *queue) (n int) {
	most := math.MaxInt
	if q.isFIFO {
		if most = m.stepSize(); q.behind {
			return 0
		}
	}
	for ; q.delayed.count > 0 && q.endOfDelay(q.delayed.at(0)) <= m.now && n < most && m.err == nil; n++ {
		w := *q.delayed.at(0)
		q.delayed.remove(m, q.keyspace, &w)
		m.makeVisible(q, &w.state)
	}
	return n
}

// delayAgain hides messages that were never received, but sent within the delay of their FIFO queue: it has become longer. The latest ones
// go first, so that no visible message stands behind a delayed one of its group.
func (m *Machine) delayAgain(q *queue) {
	to := q.delayTo
	if q.delayTo = 0; q.oldest.first >= to {
		return
	}
	from, within := to-min(to, uint64(m.stepSize())), m.enqueuedAfter(q, q.oldest.first, to, m.now-wire.Time(q.delay)*second)
	m.eachStored(q, max(from, within), to, func(at stored) bool {
		if s := m.visibleState(q, &at); s != nil && s.token == 0 {
			m.probe(probeDelayIncreased)
			g := m.takeOut(q, s)
			q.delayed.add(m, q.keyspace, q.asDelayed(&at.header, s))
			m.updateGroup(q, g)
		}
		return true
	})
	if s, ok := m.storedFrom(q, within); ok && s.ordinal < from {
		q.delayTo = from
	}
}

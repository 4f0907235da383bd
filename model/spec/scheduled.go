package spec

import (
	"cmp"
	"slices"

	"sqsd/wire"
)

// A message with a delay of over 15 minutes is scheduled (docs/reference/delivery.md). It is listed after all other messages, has no age
// and cannot expire. When its delay ends, it joins the end of its queue and its retention period starts.

const (
	longestShortDelay wire.Time = 900_000
	scheduledAfter    uint64    = 1e15 // the positions of scheduled messages follow this one
)

func (m *message) isScheduled() bool { return m.position > scheduledAfter }

// maxDelay returns the longest delay that the queue accepts.
func (q *queueState) maxDelay() wire.Time {
	seconds, _ := wire.ParseMaxDelay(q.attribute(wire.MaxDelayTag))
	return max(longestShortDelay, wire.Time(seconds)*1000)
}

// schedule adds a message that waits until m.visibleAt. Until it joins, m.sentAt only predicts the start of its retention period.
func (s *Spec) schedule(m *message) {
	q := m.queue
	s.ids[m.id] = m
	q.grow(m)
	q.scheduled++
	m.position = scheduledAfter + q.scheduled
	m.firstSent = cmp.Or(m.firstSent, m.sentAt)
	m.sentAt = m.visibleAt
	q.messages = append(q.messages, m)
	s.hide(m, m.visibleAt)
}

// join ends a long delay, and returns how many due messages that counts as.
func (s *Spec) join(m *message) (cost int) {
	m.queue.messages = slices.DeleteFunc(m.queue.messages, func(other *message) bool { return other == m })
	m.queue.bytes -= uint64(wire.MessageSize(m.content))
	m.sentAt = s.now
	s.append(m)
	return 4 + wire.MessageSize(m.content)/4096
}

// insert adds a message to q.messages at its position.
func (q *queueState) insert(m *message) {
	i, _ := slices.BinarySearchFunc(q.messages, m, func(a, b *message) int { return cmp.Compare(a.position, b.position) })
	q.messages = slices.Insert(q.messages, i, m)
}

package queue

import (
	"cmp"
	"strings"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/wire"
)

// A message with a long delay is "scheduled": it waits outside the queue's send order, under an ordinal from wire.FirstScheduledPosition
// on, and in queue.delayed. When its delay ends, it enters the queue as if it were sent then, and keeps only its ID and SentTimestamp.
//
// That writes the body twice. In return, nothing that relies on the send order meets a waiting message: not expiry, the oldest age, move
// tasks, runs of fresh messages or the segments of the size.

// scheduledCounts describes the scheduled messages of a queue.
type scheduledCounts struct {
	assigned        uint64 // the number of ordinals that were ever used
	messages, bytes uint64
	largest         uint64 // an upper bound on their sizes
}

func (s *scheduledCounts) code(c *codec.Coder) {
	c.Uints(&s.assigned, &s.messages, &s.bytes, &s.largest)
}

func (s *scheduledCounts) next() uint64 { return wire.FirstScheduledPosition + s.assigned }

// ordinals returns a range that includes all scheduled messages.
func (s *scheduledCounts) ordinals() run {
	if s.messages == 0 {
		return run{s.next(), s.next()}
	}
	return run{wire.FirstScheduledPosition, s.next()}
}

func (s *scheduledCounts) add(ordinal, size uint64) {
	s.assigned = max(s.assigned, ordinal+1-wire.FirstScheduledPosition)
	s.messages++
	s.bytes += size
	s.largest = max(s.largest, size)
}

func (s *scheduledCounts) remove(size uint64) {
	s.messages--
	s.bytes -= size
	s.largest = min(s.largest, s.bytes)
}

func (s *scheduledCounts) emptied() scheduledCounts { return scheduledCounts{assigned: s.assigned} }

// entered returns the number of stored messages that are not scheduled.
func (q *queue) entered() int { return q.stored() - int(q.scheduled.messages) }

// hasLongDelay recognizes a scheduled message without its ordinal. A moved or imported message is also due long after its send, but on
// arrival.
func (h *header) hasLongDelay() bool {
	return h.due > h.enqueued && h.due-h.sent > wire.MaxDelaySeconds*second
}

// endLongDelay starts the retention period.
func (h *header) endLongDelay(at wire.Time) {
	h.firstSent = cmp.Or(h.firstSent, h.sent)
	h.sent = at
	h.due = at
}

// addScheduled stores a new message that waits until r.due.
func (m *Machine) addScheduled(q *queue, r *message) {
	r.enqueued = m.now
	m.emitStored(q, q.scheduled.next(), r)
	m.storeScheduled(q, q.scheduled.next(), r)
}

func (m *Machine) storeScheduled(q *queue, ordinal uint64, r *message) {
	m.writeMessage(q, ordinal, r)
	q.delayed.Add(m.sets(), q.keyspace, &delayed{r.due, state{ordinal: ordinal}})
}

func (m *Machine) removeScheduled(q *queue, ordinal uint64, r *message) {
	q.delayed.Remove(m.sets(), q.keyspace, &delayed{r.due, state{ordinal: ordinal}})
	q.scheduled.remove(r.size())
	q.scheduledGaps.Add(ordinal, 0)
	m.store.Delete(keys.Numbered(m.key[:0], q.keyspace, keys.Message, ordinal))
}

// enter moves a scheduled message that is due to the end of its queue, and returns the cost.
func (m *Machine) enter(q *queue, ordinal uint64) (cost int) {
	r := m.readMessage(q, ordinal)
	if m.err != nil {
		return 0
	}

	m.emit(q, ordinal, Event{Kind: LongDelayEnded})
	m.removeScheduled(q, ordinal, &r)
	r.endLongDelay(m.now)
	r.group = strings.Clone(r.group) // a substring would pin the whole record in memory
	m.insert(q, &r, nil)
	return enterCost(r.size())
}

// enterCost weighs a scattered read and a copy against other due messages. A step covers 64 small messages or 1 MiB.
func enterCost(size uint64) int { return 4 + int(size/(4<<10)) }

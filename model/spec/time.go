package spec

import (
	"cmp"
	"math"

	"sqsd/model"
	"sqsd/wire"
)

// never is later than any real time.
const never wire.Time = math.MaxInt64 / 2

// advance moves the shard's time forward, and applies each queue's due work at its due time.
func (s *Spec) advance(until wire.Time) {
	defer s.stepBehind(s.now)
	for {
		next := s.nextDue(until)
		if next == nil {
			break
		}
		s.now = max(s.now, next.due(s.now))
		next.settlePause(s.now)
		s.makeStep(next)
		if t := next.active(); t != nil && t.due() <= s.now {
			s.stepTask(next, t)
			next.catchUp(s.now)
		}
		for _, q := range s.queues { // a message of another queue may become visible at the same time
			s.resumeTask(q)
		}
	}
	s.now = until
}

// nextDue returns the queue with the earliest work due by until, or nil. Ties go to the oldest queue.
func (s *Spec) nextDue(until wire.Time) (next *queueState) {
	for _, q := range s.queues {
		if q.due(s.now) <= until && (next == nil || cmp.Or(cmp.Compare(q.due(s.now), next.due(s.now)), q.serial-next.serial) < 0) {
			next = q
		}
	}
	return next
}

// due returns when a message may next expire, a delay in a FIFO queue or a pause may end, a move task continues, or a message that the
// task waits for becomes visible.
func (q *queueState) due(now wire.Time) wire.Time {
	due := never
	if !q.behind {
		due = min(q.oldest+q.seconds(wire.AttrMessageRetentionPeriod), q.delayed+q.seconds(wire.AttrDelaySeconds))
	}
	if end := q.pauseEnd(); end != 0 {
		due = min(due, end)
	}
	t := q.active()
	if t == nil {
		return due
	}
	if t.held > 0 {
		for _, m := range q.messages {
			if m.isInFlight(now) {
				due = min(due, m.visibleAt)
			}
		}
	}
	return min(due, t.due())
}

// explainLimit returns a violation if a receive returned too few messages because expired messages still counted as in flight,
// and nil otherwise.
func (s *Spec) explainLimit(q *queueState, got int) *model.Violation {
	var first *message
	gone := 0
	for _, m := range s.ids { // order: selects the lowest position
		if m.queue == q && m.fate == expired && m.current != nil && s.now < m.visibleAt {
			gone++
			if first == nil || m.position < first.position {
				first = m
			}
		}
	}
	left := max(0, s.config.MaxInFlight-s.count(q).InFlight-gone)
	if first == nil || s.config.MaxInFlight == 0 || got != left {
		return nil
	}
	return violated(model.MonotonicTime, q.name, first.id,
		"a receive returned %d messages, as if this message were still in flight, but it expired at %d", got, first.fateAt)
}

package invariants

import (
	"slices"

	"sqsd/model"
)

// checkLost reports messages that are missing after all queues were drained, although they were not deleted, purged or expired.
func checkLost(s *index, m *seenMessage) *model.Violation {
	if s.h.DrainedAt == 0 || !m.acked || m.send.Return >= s.h.DrainedAt || s.mayBeGone(m, s.h.DrainedAt) {
		return nil
	}

	if s.movableFrom(m) <= s.h.DrainedAt {
		return m.violated(model.AtomicMoves, "lost: %q was acknowledged at %v and never deleted, and may have been moving to another queue",
			m.content.MessageBody, model.TrueTime(m.send.Return)).By(m.send.ID)
	}
	if u := m.staleDelete(); u != nil {
		return m.violated(model.StaleHandles, "lost: the only delete used a stale receipt handle").By(m.send.ID, u.op.ID)
	}
	return m.violated(model.Durable, "lost: %q was acknowledged at %v and never deleted", m.content.MessageBody,
		model.TrueTime(m.send.Return)).By(m.send.ID)
}

// mayBeGone reports whether a message may have been removed by the given time, from any queue that it reached.
func (s *index) mayBeGone(m *seenMessage, at int64) bool {
	return slices.ContainsFunc(m.bodies(), func(body string) bool {
		return slices.ContainsFunc(s.sameBody[body], func(each *seenMessage) bool {
			return s.endableFrom(each) <= at || (s.movableFrom(each) <= at && s.mayBeGoneElsewhere(m, each.queue, at))
		})
	})
}

// mayBeGoneElsewhere reports whether a message may have been removed from another queue before any client saw it there.
func (s *index) mayBeGoneElsewhere(m *seenMessage, from string, at int64) bool {
	return slices.ContainsFunc(s.queues, func(q *queueIndex) bool {
		return s.mayMove(from, q.name, true) && (len(q.clears) > 0 || slices.ContainsFunc(m.bodies(), q.mayDiscard) ||
			m.send.Call+m.longDelay()+q.retention.least-s.h.Tolerance <= at)
	})
}

// removableFrom returns the earliest time at which a message may have been moved or removed.
func (s *index) removableFrom(m *seenMessage) int64 { return min(s.endableFrom(m), s.movableFrom(m)) }

// endableFrom returns the earliest time at which a message may have been permanently removed.
func (s *index) endableFrom(m *seenMessage) int64 {
	q := s.byQueue[m.queue]
	from := m.sentFrom() + q.retention.least - s.h.Tolerance

	for _, r := range m.receipts {
		for _, u := range r.uses {
			if u.deleting && u.result != Rejected && r.replacedBy(u.op.Call) == nil && !r.wasReleasedBefore(u.op.Call) {
				from = min(from, u.op.Call)
			}
		}
	}

	for _, o := range s.discardsOf(m) {
		from = min(from, o.Call)
	}

	for _, b := range q.clears {
		if b.End() >= m.send.Call {
			return min(from, b.Call) // clears are in call order
		}
	}
	return from
}

// removedBy returns a time by which a message was certainly removed, or Never.
func (s *index) removedBy(m *seenMessage) int64 {
	q := s.byQueue[m.queue]
	by := int64(model.Never)
	for _, r := range m.receipts {
		if u := r.deleted(); u != nil && s.wasCurrent(r, u, nil) {
			by = min(by, u.op.Return)
		}
	}

	if !m.acked || s.mayReturn(m) {
		return by
	}

	by = min(by, s.endedBy(m, s.expiredBy(m)))
	for _, o := range s.discardsOf(m) {
		by = min(by, o.End())
	}
	for _, b := range q.clears {
		if !b.Unknown && b.Call > m.send.Return {
			by = min(by, b.Return)
		}
	}
	return by
}

// expiredBy returns a time by which the retention period of an acknowledged message has certainly ended.
func (s *index) expiredBy(m *seenMessage) int64 {
	return later(s.enteredBy(m), s.byQueue[m.queue].retention.most+s.h.Tolerance)
}

// staleDelete returns a delete of the message whose handle was certainly stale, or nil.
func (m *seenMessage) staleDelete() *handleUse {
	for _, r := range m.receipts {
		for _, u := range r.uses {
			if u.deleting && r.replacedBy(u.op.Call) != nil {
				return u
			}
		}
	}
	return nil
}

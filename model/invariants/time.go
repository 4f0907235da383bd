package invariants

import (
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/wire"
)

// checkTimes checks that no message is received during its delay or after its retention period.
func checkTimes(s *index, m *seenMessage) *model.Violation {
	if m.send == nil || len(m.receipts) == 0 || s.mayHaveMoved(m) || m.redrivenFrom != nil {
		return nil
	}

	q := s.byQueue[m.queue]
	visible := m.send.Call
	if m.was == nil {
		visible += q.delayOf(m.content).least
	}

	for _, r := range m.receipts {
		if r.op.Return+s.h.Tolerance < visible {
			return m.violated(model.MonotonicTime, "delivered by %v, but delayed until %v", model.TrueTime(r.op.Return), model.TrueTime(visible)).
				By(m.send.ID, r.op.ID)
		}
		if m.acked && !s.retentionMayRestart(m) && r.op.Call > s.doneBy(m, s.expiredBy(m)) {
			return m.violated(model.MonotonicTime, "delivered to a receive that started at %v, but it had expired by %v", model.TrueTime(r.op.Call),
				model.TrueTime(s.enteredBy(m)+q.retention.most)).By(m.send.ID, r.op.ID)
		}
	}
	return nil
}

// retentionMayRestart reports whether a message's retention period may have restarted, as it does on every move between FIFO queues.
func (s *index) retentionMayRestart(m *seenMessage) bool {
	return wire.IsFIFO(m.queue) && s.mayReturn(m)
}

// checkClears checks that no message is received after its queue was purged or deleted.
func checkClears(s *index, m *seenMessage) *model.Violation {
	if m.send == nil || s.mayReturn(m) { // the message may have been in another queue at the time
		return nil
	}

	for _, r := range m.receipts {
		if b := s.byQueue[m.queue].clearBetween(m.send, r.op); b != nil {
			return m.violated(model.AtomicPurge,
				"delivered to a receive that started at %v, but %s started after the send and was acknowledged at %v", model.TrueTime(r.op.Call),
				b.Request.Action(), model.TrueTime(b.Return)).By(m.send.ID, b.ID, r.op.ID)
		}
	}
	return nil
}

// clearBetween returns a purge or queue deletion that certainly took effect between two operations, or nil.
func (q *queueIndex) clearBetween(first, second *model.Operation) *model.Operation {
	return lists.Find(q.clears, func(b *model.Operation) bool { return !b.Unknown && first.End() < b.Call && b.Return < second.Call })
}

// checkDeletedName checks that no request to a deleted queue succeeds, and that the queue is not recreated too soon.
func checkDeletedName(s *index) {
	window := s.h.Config.DeletedQueueWindow * 1e6
	for _, q := range s.queues {
		for _, removal := range q.removals {
			for _, c := range q.creates {
				if !removal.Unknown && !c.Unknown && c.Call > removal.Return && c.Return+s.h.Tolerance < removal.Call+window {
					s.report(violated(model.AtomicPurge, q.name, "", "recreated by %v, too soon after its deletion started at %v",
						model.TrueTime(c.Return), model.TrueTime(removal.Call)), removal.ID, c.ID)
				}
			}
		}
	}

	for i := range s.h.Operations {
		o := &s.h.Operations[i]
		q := s.byQueue[o.Request.Resource().Key()]
		if !o.Succeeded() || q == nil {
			continue
		}
		if removal := q.removedFor(o); removal != nil {
			s.report(violated(model.AtomicPurge, q.name, "", "%s succeeded, but the queue had been deleted", o.Request.Action()), removal.ID, o.ID)
		}
	}
}

// removedFor returns a deletion that certainly preceded an operation, or nil if there is none or the queue may have been recreated.
func (q *queueIndex) removedFor(o *model.Operation) *model.Operation {
	return lists.Find(q.removals, func(removal *model.Operation) bool {
		mayRecreate := func(c *model.Operation) bool { return c.End() >= removal.Call && c.Call <= o.Return }
		return removal.End() < o.Call && !slices.ContainsFunc(q.creates, mayRecreate)
	})
}

package invariants

import (
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/wire"
)

// checkDeletes checks that no message is received after a delete with its current receipt handle.
func checkDeletes(s *index, q *queueIndex) {
	var anomalies []anomaly
	for _, m := range q.messages {
		for i, r := range m.receipts {
			v := s.deletedAndReceived(r, m.receipts[i+1:])
			if v == nil {
				continue
			}
			u := r.deleted()
			if !s.mayBeReplacedUnseen(r, u) {
				s.report(v)
				break
			}
			anomalies = append(anomalies, anomaly{model.Span{From: r.op.Call, To: u.op.Return}, v})
		}
	}
	s.report(q.unexplained(anomalies))
}

func (s *index) deletedAndReceived(r *receipt, rest []*receipt) *model.Violation {
	u := r.deleted()
	if u == nil {
		return nil
	}

	for _, later := range rest {
		if later.op.Call > u.op.Return && s.wasCurrent(r, u, later) {
			return r.of.violated(model.FinalDelete, "delivered to a receive that started at %v, but its delete was acknowledged at %v",
				model.TrueTime(later.op.Call), model.TrueTime(u.op.Return)).By(r.op.ID, u.op.ID, later.op.ID)
		}
	}
	return nil
}

// deleted returns the first successful delete with the receipt's handle, or nil.
func (r *receipt) deleted() *handleUse {
	return lists.Find(r.uses, func(u *handleUse) bool { return u.deleting && u.result == Succeeded })
}

// wasCurrent reports whether a handle was certainly current when it was used. A later receipt proves that if it has the next receive count,
// unless a released receive came in between. A caller that passes a later receipt must also check mayBeReplacedUnseen.
func (s *index) wasCurrent(r *receipt, u *handleUse, later *receipt) bool {
	if r.mayBeReleasedBy(u.op.Return) {
		return false
	}
	if r.heldUntil(u.op) <= u.op.Return+s.h.Tolerance && s.movableFrom(r.of) <= u.op.Return {
		return false // the message may already have moved to another queue
	}

	if later != nil && r.count > 0 && later.count == r.count+1 && !r.mayBeReplacedByReleased(u) {
		return true
	}
	return s.byQueue[r.of.queue].unknownReceivesBefore(u.op.Return) == 0 && !r.mayReplace(u.op.Return)
}

// checkStale checks the responses to requests whose receipt handle was certainly stale.
func checkStale(s *index) {
	for _, m := range s.messages {
		for _, r := range m.receipts {
			for _, u := range r.uses {
				s.report(s.staleUse(r, u), r.op.ID, u.op.ID)
			}
			for _, u := range r.usesElsewhere {
				if u.result == Succeeded {
					s.report(violated(model.StaleHandles, u.op.Request.Resource().Key(), m.id, "a receipt handle from queue %s was accepted",
						r.op.Request.Resource().Key()).By(r.op.ID, u.op.ID))
				}
			}
		}
	}
}

func (s *index) staleUse(r *receipt, u *handleUse) *model.Violation {
	m := r.of
	q := s.byQueue[m.queue]
	for _, removal := range q.removals {
		if !removal.Unknown && r.op.Return < removal.Call && removal.Return < u.op.Call && u.result == Succeeded {
			return m.violated(model.StaleHandles, "a receipt handle from an earlier queue of the same name was accepted")
		}
	}
	if !u.deleting && u.result == Succeeded && r.wasReleasedBefore(u.op.Call) {
		return m.violated(model.StaleHandles, "a receipt handle was accepted after its consumer had released the message")
	}

	later := r.replacedBy(u.op.Call)
	if later == nil {
		return s.currentRejected(r, u)
	}

	if wire.IsFIFO(m.queue) && u.deleting && u.result == Succeeded && s.removableFrom(m) > u.op.Return {
		return m.violated(model.StaleHandles,
			"a delete with a stale receipt handle was accepted after operation %d had received the message again", later.op.ID)
	}
	if !u.deleting && u.result == Succeeded {
		return m.violated(model.StaleHandles,
			"a visibility change with a stale receipt handle was accepted after operation %d had received the message again", later.op.ID)
	}
	if u.deleting && u.code == wire.ReceiptHandleIsInvalid.Query() && len(q.removals) == 0 {
		return m.violated(model.StaleHandles, "a delete with a stale receipt handle was rejected, want success without effect")
	}
	return nil
}

// currentRejected reports a FIFO queue that rejected a delete although the handle was certainly current and not expired.
func (s *index) currentRejected(r *receipt, u *handleUse) *model.Violation {
	m := r.of
	if !wire.IsFIFO(m.queue) || !u.deleting || u.code != wire.InvalidParameterValue.Query() || !s.wasCurrent(r, u, nil) ||
		r.heldUntil(u.op) <= u.op.Return+s.h.Tolerance {
		return nil
	}
	if m.undeletedBy != nil && m.undeletedBy.Call <= u.op.Return {
		return nil // the undelete has made the handle stale
	}
	if slices.ContainsFunc(s.byQueue[m.queue].removals, func(o *model.Operation) bool {
		return o.Call < u.op.Return && o.End() > r.op.Call
	}) {
		return nil // the queue may have been deleted and recreated by then
	}

	return m.violated(model.Linearizable, "a delete with the current receipt handle was rejected")
}

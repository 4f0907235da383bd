package invariants

import "sqsd/model"

// checkMoves checks that a redrive policy moves a message only after enough receives and while it is not in flight, and that a moved
// message has left its source queue.
func checkMoves(s *index, m *seenMessage) *model.Violation {
	switch {
	case len(m.receipts) == 0:
	case m.movedFrom != nil:
		return s.wrongMove(m)
	case m.redrivenFrom != nil:
		return s.wrongReturn(m)
	}
	return nil
}

func (s *index) wrongMove(m *seenMessage) *model.Violation {
	home := m.movedFrom
	first := m.receipts[0]
	if m.tooEarly || s.isTooFewReceives(m.queue, first.count) {
		return m.violated(model.AtomicMoves, "delivered with receive count %d, but queue %s may dead-letter it only after %d receives",
			first.count, home.queue, s.limit(m.queue)).By(first.op.ID)
	}
	if s.mayMove(m.queue, home.queue, false) {
		return nil // the message may have moved back
	}

	for _, r := range home.receipts {
		u := r.deleted()
		switch {
		case r.op.Call > m.send.Return:
			return violated(model.AtomicMoves, home.queue, m.id,
				"delivered to a receive that started at %v, but queue %s had already delivered it by %v",
				model.TrueTime(r.op.Call), m.queue, model.TrueTime(m.send.Return)).By(first.op.ID, r.op.ID)
		case r.before(first) && r.heldUntil(first.op) > first.op.Return+s.h.Tolerance:
			return m.violated(model.ExclusiveDelivery, "delivered by %v, but a delivery from queue %s keeps it in flight until %v",
				model.TrueTime(first.op.Return), home.queue, model.TrueTime(r.heldUntil(first.op))).By(r.op.ID, first.op.ID)
		case u != nil && first.op.Call > u.op.Return && s.wasCurrent(r, u, nil):
			return m.violated(model.FinalDelete, "delivered to a receive that started at %v, but it was deleted from queue %s at %v",
				model.TrueTime(first.op.Call), home.queue, model.TrueTime(u.op.Return)).By(u.op.ID, first.op.ID)
		}
	}
	return nil
}

// wrongReturn reports a message that is delivered under its old ID after a move task has given it a new one.
func (s *index) wrongReturn(m *seenMessage) *model.Violation {
	if len(s.sameBody[m.content.MessageBody]) != 2 {
		return nil
	}
	for _, r := range m.redrivenFrom.receipts {
		if r.op.Call > m.send.Return && r.message.Body == m.content.MessageBody { // otherwise m's body came from a deduplicated send
			return r.of.violated(model.AtomicMoves,
				"delivered to a receive that started at %v, but a move task had moved it to queue %s, "+
					"which delivered it as %s by %v",
				model.TrueTime(r.op.Call), m.queue, m.id, model.TrueTime(m.send.Return)).By(m.receipts[0].op.ID, r.op.ID)
		}
	}
	return nil
}

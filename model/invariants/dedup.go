package invariants

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/model/internal/describe"
	"sqsd/model/spec"
	"sqsd/wire"
)

// checkDedup checks that a queue stores one message per deduplication ID and window, and that only a duplicate send is acknowledged with
// the ID of an earlier message.
func checkDedup(s *index, q *queueIndex) {
	byName := map[dedupName][]*seenMessage{}
	for _, m := range q.messages {
		if !wire.IsFIFO(q.name) || m.sends == nil || m.id == "" {
			continue
		}

		s.report(s.lateDuplicate(m))
		name := m.dedupName()
		for _, other := range byName[name] {
			if v := s.storedTwice(q, other, m); v != nil {
				s.report(v)
				break
			}
		}
		byName[name] = append(byName[name], m)
	}
}

// stored bounds the time at which a message was stored: after the first call that may have stored it, and before any client saw it.
func (m *seenMessage) stored() (from, by int64) {
	by = m.send.End()
	for _, r := range m.receipts {
		by = min(by, r.op.Return)
	}
	return m.send.Call, by
}

// storedTwice reports two messages with the same deduplication ID that were certainly stored within one window,
// with no purge or queue deletion in between.
func (s *index) storedTwice(q *queueIndex, a, b *seenMessage) *model.Violation {
	if q.mayDedupPerGroup && (a.ambiguous || b.ambiguous || a.group() != b.group()) {
		return nil
	}

	fromA, byA := a.stored()
	fromB, byB := b.stored()
	first, last := min(fromA, fromB), max(byA, byB)
	if last-first >= spec.DedupWindow*1e6-s.h.Tolerance || q.mayForget(first, last) {
		return nil
	}
	return violated(model.AtMostOnce, q.name, b.id, "stored with deduplication ID %q within the deduplication window of message %s",
		b.dedupName().id, a.id).
		By(a.send.ID, b.send.ID)
}

// mayForget reports whether a purge or a queue deletion may have taken effect in an interval.
func (q *queueIndex) mayForget(from, to int64) bool {
	return slices.ContainsFunc(q.clears, func(b *model.Operation) bool { return b.Call <= to && b.End() >= from })
}

// lateDuplicate reports a send that was deduplicated although the window had certainly ended.
func (s *index) lateDuplicate(m *seenMessage) *model.Violation {
	if !m.acked {
		return nil
	}

	byReturn := slices.SortedFunc(slices.Values(m.sends), func(a, b *model.Operation) int { return cmp.Compare(a.End(), b.End()) })
	for _, o := range byReturn[1:] {
		if o.Call-byReturn[0].Return > spec.DedupWindow*1e6+s.h.Tolerance {
			return m.violated(model.AtMostOnce,
				"a send was deduplicated against this message %s after the original was acknowledged, "+
					"outside the deduplication window",
				describe.Seconds(o.Call-byReturn[0].Return)).By(byReturn[0].ID, o.ID)
		}
	}
	return nil
}

// checkAttempts checks that a retried receive returns the same response while its messages are certainly in flight and unchanged.
func checkAttempts(s *index) {
	last := map[attemptName]*model.Operation{}
	for i := range s.h.Operations {
		o := &s.h.Operations[i]
		req, ok := o.Request.(*wire.ReceiveMessageRequest)
		if !ok || !wire.IsFIFO(req.Name) || req.ReceiveRequestAttemptID == "" || outcomeOf(o) == Rejected {
			continue
		}

		name := attemptName{req.Name, req.ReceiveRequestAttemptID}
		before := last[name]
		last[name] = o
		if before == nil || !hasSeenResponse(before) || !hasSeenResponse(o) {
			continue // nothing to compare
		}
		if before.Return >= o.Call {
			continue // concurrent receives may take effect in either order
		}

		s.report(s.retryDiffers(req.Name, before, o))
	}
}

// hasSeenResponse reports whether the client got the response to an operation.
func hasSeenResponse(o *model.Operation) bool { return !o.Unknown && !o.ResponseLost }

func (s *index) retryDiffers(queue string, before, o *model.Operation) *model.Violation {
	first := before.Response.(*wire.ReceiveMessageResponse)
	second := o.Response.(*wire.ReceiveMessageResponse)
	if len(first.Messages) == 0 || o.Return-before.Call >= spec.AttemptWindow*1e6-s.h.Tolerance {
		return nil
	}

	same := len(first.Messages) == len(second.Messages)
	for i := range first.Messages {
		handle := first.Messages[i].ReceiptHandle
		r := s.receipts[handle]
		if r == nil || r.op != before || slices.ContainsFunc(r.uses, func(u *handleUse) bool { return u.op != o }) {
			return nil // the delivery was already retried or changed
		}
		if r.heldUntil(before) <= o.Return+s.h.Tolerance || s.removableFrom(r.of) <= o.Return {
			return nil
		}
		same = same && second.Messages[i].ReceiptHandle == handle
	}

	if same {
		return nil
	}
	return violated(model.Linearizable, queue, first.Messages[0].MessageID,
		"a retried receive returned a different response, although all messages of the first "+
			"attempt were still in flight and unchanged").By(before.ID, o.ID)
}

package invariants

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/model/spec"
	"sqsd/wire"
)

// checkOrigin checks that every received message was sent earlier, to that queue and with that content.
func checkOrigin(s *index, m *seenMessage) *model.Violation {
	for _, r := range m.receipts {
		if v := s.origin(m, r); v != nil {
			return v.By(r.op.ID)
		}
	}
	return nil
}

func (s *index) origin(m *seenMessage, r *receipt) *model.Violation {
	queue := r.op.Request.Resource().Key()
	got := r.message
	switch {
	case m.send == nil && len(s.sentTo(queue, got.Body)) > 0:
		return nil // checkOneEffect reports a send that stored two messages
	case m.send == nil:
		return violated(model.Linearizable, queue, m.id, "delivered, but never sent")
	case m.queue != queue:
		return violated(model.AtomicMoves, queue, m.id, "delivered, but it was sent to queue %s", m.queue)
	case r.op.Return < m.send.Call:
		return violated(model.Linearizable, queue, m.id, "delivered by %v, before its send started at %v", model.TrueTime(r.op.Return),
			model.TrueTime(m.send.Call))
	case got.Body != m.content.MessageBody:
		return violated(model.NoSilentCorruption, queue, m.id, "delivered with body %q, but sent with %q", got.Body, m.content.MessageBody)
	case got.MD5OfBody != "" && got.MD5OfBody != wire.BodyMD5(got.Body):
		return violated(model.NoSilentCorruption, queue, m.id, "the MD5 digest of the body is wrong")
	case got.MD5OfMessageAttributes != "" && got.MD5OfMessageAttributes != wire.AttributesMD5(got.MessageAttributes):
		return violated(model.NoSilentCorruption, queue, m.id, "the MD5 digest of the message attributes is wrong")
	}

	for _, a := range got.MessageAttributes {
		if !slices.ContainsFunc(m.content.MessageAttributes, func(b wire.MessageAttribute) bool { return spec.SameAttribute(a, b) }) {
			return violated(model.NoSilentCorruption, queue, m.id, "message attribute %s differs from the one that was sent", a.Name)
		}
	}
	return nil
}

// checkOneEffect checks that sends and messages correspond one to one.
// It identifies messages by body, so it skips bodies that were sent more than once.
func checkOneEffect(s *index, m *seenMessage) *model.Violation {
	switch {
	case m.acked && s.withID[m.id][0] != m:
		return m.violated(model.AtMostOnce, "two sends were acknowledged with this message ID").By(s.withID[m.id][0].send.ID, m.send.ID)
	case m.send == nil:
		if sent := s.sentTo(m.queue, m.receipts[0].message.Body); len(sent) == 1 {
			return m.violated(model.AtMostOnce, "delivered with the body of message %q, which was sent only once", sent[0].id).
				By(sent[0].send.ID, m.receipts[0].op.ID)
		}
	}
	return nil
}

// checkReceipts checks that receive counts increase, and count only receives that clients observed or may have missed.
func checkReceipts(s *index, m *seenMessage) *model.Violation {
	if m.movedFrom != nil {
		return nil // its receipts are checked with those of its first queue
	}

	receipts := m.receipts
	unseen := s.byQueue[m.queue].unknownReceivesBefore
	if s.movableFrom(m) < model.Never || s.mayHaveMoved(m) {
		receipts, unseen = s.allReceipts(s.withID[m.id])
	}

	var calls, returns []int64
	for _, r := range receipts {
		if r.count == 0 {
			return nil
		}
		calls = append(calls, r.op.Call)
		if !r.isReleased() {
			returns = append(returns, r.op.Return)
		}
	}
	slices.Sort(calls)
	slices.Sort(returns)

	var latest *receipt // the receipt with the latest call so far
	for _, r := range receipts {
		if latest != nil && r.op.Return < latest.op.Call {
			return m.violated(model.Linearizable, "delivered with receive count %d after a delivery with count %d", r.count, latest.count).
				By(r.op.ID, latest.op.ID)
		}

		isRepeat := latest != nil && latest.count == r.count && !latest.isReleased()
		if isRepeat && latest.of != r.of {
			return m.violated(model.AtomicMoves, "delivered from both queue %s and queue %s with receive count %d", latest.of.queue, r.of.queue,
				r.count).By(latest.op.ID, r.op.ID)
		}
		if isRepeat {
			return m.violated(model.ExclusiveDelivery, "delivered twice with receive count %d", r.count).By(latest.op.ID, r.op.ID)
		}

		if latest == nil || r.op.Call > latest.op.Call {
			latest = r
		}

		least := before(returns, r.op.Call)
		if most := before(calls, r.op.Return+1) + unseen(r.op.Return); r.count < least+1 || r.count > most {
			return m.violated(model.Linearizable, "delivered with receive count %d, want %d to %d", r.count, least+1, most).By(r.op.ID)
		}
	}
	return nil
}

// allReceipts returns the receipts of a message across all its queues, because receive counts carry over between queues.
func (s *index) allReceipts(all []*seenMessage) (receipts []*receipt, unseenBefore func(int64) int) {
	for _, m := range all {
		receipts = append(receipts, m.receipts...)
	}
	slices.SortStableFunc(receipts, func(a, b *receipt) int {
		if a.isReleased() && b.isReleased() { // the logs of different shards have no common order
			return cmp.Or(cmp.Compare(a.count, b.count), cmp.Compare(a.op.Call, b.op.Call))
		}
		return byCount(a, b)
	})

	return receipts, func(at int64) int {
		// The message may have passed through any queue.
		return lists.Sum(s.queues, func(q *queueIndex) int { return q.unknownReceivesBefore(at) })
	}
}

package invariants

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/wire"
)

// A server may release a receive whose response reached no client. The receive then does not count, so the next one has the same receive
// count, but it has still made the earlier receipt handles stale. A consumer's release or deferral has the same effects.

func (r *receipt) isReleased() bool { return r.op.Released.Has(r.message.ReceiptHandle) }

// mayBeReleasedBy reports whether a consumer may have released the delivery by the given time.
func (r *receipt) mayBeReleasedBy(at int64) bool {
	return slices.ContainsFunc(r.uses, func(u *handleUse) bool {
		return spec.UndoesReceive(u.mode) && u.result != Rejected && u.op.Call <= at
	})
}

// wasReleasedBefore reports whether a consumer had certainly released the delivery before the given time.
func (r *receipt) wasReleasedBefore(at int64) bool {
	return slices.ContainsFunc(r.uses, func(u *handleUse) bool {
		return spec.UndoesReceive(u.mode) && u.result == Succeeded && u.op.Return < at
	})
}

// compareCounts orders the receipts of a message by receive count. Among equal counts the released ones come first, in log order.
func compareCounts(a, b *receipt) int {
	switch {
	case a.count != b.count || (!a.isReleased() && !b.isReleased()):
		return cmp.Compare(a.count, b.count)
	case !a.isReleased():
		return 1
	case !b.isReleased():
		return -1
	default:
		x, y := a.op.Released.At, b.op.Released.At
		return cmp.Or(cmp.Compare(x.Time, y.Time), cmp.Compare(x.Shard, y.Shard), cmp.Compare(x.Index, y.Index), cmp.Compare(x.Sub, y.Sub))
	}
}

// mayBeReplacedUnseen reports whether a receive of unknown outcome may have taken the message before a successful use of the handle.
func (s *index) mayBeReplacedUnseen(r *receipt, u *handleUse) bool {
	return s.byQueue[r.of.queue].unknownReceivesBefore(u.op.Return) > 0 && r.heldUntil(u.op) <= u.op.Return+s.h.Tolerance
}

// mayBeReplacedByReleased reports whether a receive that is known to have been released may have preceded a use of the handle.
func (r *receipt) mayBeReplacedByReleased(u *handleUse) bool {
	return slices.ContainsFunc(r.of.receipts, func(other *receipt) bool {
		return other.isReleased() && r.before(other) && other.op.Call <= u.op.Return
	})
}

// anomaly is a violation, unless a receive of unknown outcome took one particular message within the span and was then released.
type anomaly struct {
	model.Span
	violation *model.Violation
}

// unexplained returns a violation if the queue has too few receives of unknown outcome for the anomalies. Each receive takes at most the
// messages that it requested, at one instant after its call, so disjoint spans need separate receives.
func (q *queueIndex) unexplained(all []anomaly) *model.Violation {
	slices.SortStableFunc(all, func(a, b anomaly) int { return cmp.Compare(a.To, b.To) })
	var receives, capacity, disjoint int
	var end int64 // end of the last disjoint span

	for i, a := range all {
		for ; receives < q.unknownReceivesBefore(a.To); receives++ {
			capacity += int(q.unknownReceives[receives].Request.(*wire.ReceiveMessageRequest).MaxNumberOfMessages.Or(1))
		}

		if i == 0 || a.From > end {
			disjoint++
			end = a.To
		}
		if i >= capacity || disjoint > receives {
			return a.violation
		}
	}
	return nil
}

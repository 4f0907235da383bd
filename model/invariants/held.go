package invariants

import (
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/wire"
	"sqsd/wire/units"
)

// This file decides whether a consumer still holds a message after a visibility change, by "In-flight limit" and
// "Visibility modes" in docs/reference/delivery.md.

// holdEffect is what a use of a receipt handle does to its delivery, if it succeeds.
type holdEffect int

const (
	mayEndHold holdEffect = iota
	keepsHold
	startsBackoff
)

// newChange describes a visibility change, except for its outcome.
func (s *index) newChange(o *model.Operation, mode wire.VisibilityMode, seconds wire.OptInt) *handleUse {
	q := s.queue(o.Request.Resource().Key())
	u := &handleUse{op: o, mode: mode, effect: q.effectOf(o, mode)}
	switch mode {
	case wire.VisibilityRelease:
	case wire.VisibilityFail:
		if !q.mayRetryNow(o.Call, model.Never) {
			u.mode = wire.VisibilityExtend // by 0 seconds, which also keeps the deadline
		}
	default:
		u.most = int64(seconds.Value) * second
		if u.effect == keepsHold || !q.mayRetryNow(o.Call, later(o.End(), u.most+s.h.Tolerance)) {
			u.timeout = u.most
		}
	}
	return u
}

func (q *queueIndex) effectOf(o *model.Operation, mode wire.VisibilityMode) holdEffect {
	switch mode {
	case wire.VisibilityExtend, wire.VisibilityExact:
		return keepsHold
	case wire.VisibilityRetry, wire.VisibilityDefer, wire.VisibilityFail:
		return startsBackoff
	case wire.VisibilityRelease:
		return mayEndHold
	}

	effect := keepsHold
	for _, p := range q.delayedRetries {
		if p.covers(o.Call, o.End()) {
			return startsBackoff
		}
		if p.mayOverlap(o.Call, o.End()) {
			effect = mayEndHold
		}
	}
	return effect
}

// mayRetryNow reports whether a request to retry now may have taken effect in an interval.
func (q *queueIndex) mayRetryNow(from, to int64) bool {
	return slices.ContainsFunc(q.changes, func(o *model.Operation) bool {
		_, retries := attributeIn(o.Request, wire.AttrRetryNow)
		return retries && o.End() >= from && o.Call <= to
	})
}

// heldWithoutGapUntil returns a time until which a consumer has certainly held a message ever since its receive. After a gap, a heartbeat
// may exceed the in-flight limit.
func (s *index) heldWithoutGapUntil(r *receipt) int64 {
	end := min(s.removableFrom(r.of), r.op.Call+r.least-s.h.Tolerance)
	for _, u := range r.uses {
		var rest int64
		if u.effect == keepsHold {
			rest = max(0, u.timeout-s.h.Tolerance)
		}
		end = min(end, u.op.Call+rest)
	}
	return end
}

// mayBeAtLimit reports whether consumers may have held as many messages as a queue's in-flight limit at some time in an interval.
func (s *index) mayBeAtLimit(q *queueIndex, from, to int64) bool {
	return slices.ContainsFunc(q.inFlightLimits, func(p settingPeriod) bool {
		limit, _ := units.ParseMaxInFlight(p.value)
		return p.mayOverlap(from, to) && s.mostHeld(q, from, to) >= limit
	})
}

func (s *index) mostHeld(q *queueIndex, from, to int64) int {
	n := q.unknownReceivesBefore(to) * wire.MaxReceiveMessages
	mayHold := func(r *receipt) bool {
		end := s.endedBy(r.of, r.heldAtMost())
		hasTimedOut := end >= 0 && later(end, s.h.Tolerance) < from
		isOver := hasTimedOut || r.wasGivenUp(from, to)
		return r.op.Call <= to && !isOver
	}

	return n + lists.Count(q.messages, func(m *seenMessage) bool { return s.removedBy(m) >= from && slices.ContainsFunc(m.receipts, mayHold) })
}

// wasGivenUp reports whether a delivery's backoff certainly began before an interval, and no heartbeat can have followed until its end.
func (r *receipt) wasGivenUp(from, to int64) bool {
	return slices.ContainsFunc(r.uses, func(u *handleUse) bool {
		mayHoldAgain := func(next *handleUse) bool {
			return next.effect != startsBackoff && !next.deleting && next.op.End() >= u.op.Call && next.op.Call <= to
		}
		return u.effect == startsBackoff && u.result == Succeeded && u.op.Return < from && !slices.ContainsFunc(r.uses, mayHoldAgain)
	})
}

package invariants

import (
	"slices"

	"sqsd/model"
	"sqsd/wire"
	"sqsd/wire/units"
)

// checkDeliveryLimits checks the delivery rate and the in-flight limit, for as long as a TagQueue request had certainly set them.
func checkDeliveryLimits(s *index, q *queueIndex) {
	for _, p := range q.periodsWith(wire.DeliveryRateTag) {
		s.report(s.exceedsRate(q, p), p.op.ID)
	}
	for _, p := range q.inFlightLimits {
		s.report(s.exceedsInFlight(q, p), p.op.ID)
	}
}

// receiptsUnder returns the deliveries that were certainly made under a setting. It omits those of retried receives, whose time is unclear.
func (q *queueIndex) receiptsUnder(p settingPeriod) (all []*receipt) {
	for _, m := range q.messages {
		for _, r := range m.receipts {
			if m.send != nil && p.covers(r.op.Call, r.op.Return) && !r.mayBeRetried() {
				all = append(all, r)
			}
		}
	}
	return all
}

func (r *receipt) mayBeRetried() bool {
	return slices.ContainsFunc(r.uses, func(u *handleUse) bool { return u.isRetry })
}

// exceedsRate looks for an interval with too many deliveries. It has at least those returned by its end, less those called before it.
func (s *index) exceedsRate(q *queueIndex, p settingPeriod) *model.Violation {
	rate, _ := units.ParseRate(p.value)

	var deliveries spans
	for _, r := range q.receiptsUnder(p) {
		deliveries.add(r.op.Call, r.op.Return)
	}
	sortSpans(&deliveries)
	calls, returns := deliveries.starts, deliveries.ends

	earned := func(length int64) float64 { return float64(length) * float64(rate.Count) / float64(rate.Period) }
	first := 0 // starts the interval with the greatest excess
	for i, end := range returns {
		if earned(calls[i]-calls[first]) >= float64(i-first) {
			first = i
		}
		if n := i - first + 1; float64(n-rate.Burst) > earned(end-calls[first]+s.h.Tolerance) {
			return violated(model.Linearizable, q.name, "", "%d messages were delivered from %v to %v, which exceeds the rate %s", n,
				model.TrueTime(calls[first]), model.TrueTime(end), rate.String())
		}
	}
	return nil
}

// exceedsInFlight looks for an instant at which consumers held too many messages.
func (s *index) exceedsInFlight(q *queueIndex, p settingPeriod) *model.Violation {
	limit, _ := units.ParseMaxInFlight(p.value)

	var held spans
	for _, r := range q.receiptsUnder(p) {
		if end := s.heldWithoutGapUntil(r); r.op.Return <= end {
			held.add(r.op.Return, end)
		}
	}
	sortSpans(&held)

	for i, at := range held.starts {
		if n := i + 1 - before(held.ends, at+1); n > limit {
			return violated(model.Linearizable, q.name, "", "consumers held %d messages at %v, but the queue's in-flight limit is %d", n,
				model.TrueTime(at), limit)
		}
	}
	return nil
}

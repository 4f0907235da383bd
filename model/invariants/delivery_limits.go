package invariants

import (
	"slices"

	"sqsd/model"
	"sqsd/wire"
	"sqsd/wire/units"
)

// checkDeliveryLimits checks the delivery rate and the in-flight limit, for as long as a TagQueue request had certainly set them.
func checkDeliveryLimits(s *index) (vs []*model.Violation) {
	for _, q := range s.queues {
		for _, p := range q.periodsWith(wire.DeliveryRateTag) {
			vs = collect(vs, s.exceedsRate(q, p), p.op.ID)
		}
		for _, p := range q.inFlightLimits {
			vs = collect(vs, s.exceedsInFlight(q, p), p.op.ID)
		}
	}
	return vs
}

// receiptsUnder returns the deliveries that were certainly made under a setting. It omits those of retried receives, whose time is unclear.
func (s *index) receiptsUnder(q *queueIndex, p settingPeriod) (all []*receipt) {
	for _, m := range s.messages {
		for _, r := range m.receipts {
			if m.queue == q.name && m.send != nil && p.covers(r.op.Call, r.op.Return) && !r.mayBeRetried() {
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

	var calls, returns []int64
	for _, r := range s.receiptsUnder(q, p) {
		calls = append(calls, r.op.Call)
		returns = append(returns, r.op.Return)
	}
	slices.Sort(calls)
	slices.Sort(returns)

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

	var starts, ends []int64
	for _, r := range s.receiptsUnder(q, p) {
		if end := s.heldWithoutGapUntil(r); r.op.Return <= end {
			starts = append(starts, r.op.Return)
			ends = append(ends, end)
		}
	}
	slices.Sort(starts)
	slices.Sort(ends)

	for i, at := range starts {
		if n := i + 1 - before(ends, at+1); n > limit {
			return violated(model.Linearizable, q.name, "", "consumers held %d messages at %v, but the queue's in-flight limit is %d", n,
				model.TrueTime(at), limit)
		}
	}
	return nil
}

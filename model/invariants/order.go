package invariants

import (
	"cmp"
	"maps"
	"slices"
	"sort"

	"sqsd/model"
	"sqsd/wire"
)

// checkOrder checks that no message of a standard queue is received while an earlier one of the same message group is certainly visible
// (fair queues). Messages without a group form one group. Redeliveries wait in another line, which only the specification checks.
func checkOrder(s *index, q *queueIndex) {
	if wire.IsFIFO(q.name) {
		return // see checkGroups
	}

	periods := q.firstPeriods()
	receipts := s.ownReceipts(q)
	for _, tenant := range slices.Sorted(maps.Keys(receipts)) {
		s.checkTenant(periods[tenant], receipts[tenant])
	}
}

// firstPeriods returns the periods in which a queue's messages waited for their first delivery, by message group.
func (q *queueIndex) firstPeriods() map[string][]*visiblePeriod {
	periods := map[string][]*visiblePeriod{}
	for _, p := range q.visible {
		if p.message.content != nil && p.first {
			periods[p.message.group()] = append(periods[p.message.group()], p)
		}
	}
	return periods
}

// checkTenant checks the order within one message group.
func (s *index) checkTenant(periods []*visiblePeriod, receipts []*receipt) {
	slices.SortStableFunc(periods, func(a, b *visiblePeriod) int { return cmp.Compare(a.from, b.from) })
	slices.SortStableFunc(receipts, func(a, b *receipt) int { return cmp.Compare(a.op.Call, b.op.Call) })

	var waiting []*visiblePeriod // by the end of their message's send or long delay
	entered := func(p *visiblePeriod) int64 { return later(p.message.send.End(), p.message.longDelay()) }
	for _, r := range receipts {
		for len(periods) > 0 && periods[0].from <= r.op.Call {
			i := sort.Search(len(waiting), func(i int) bool { return entered(waiting[i]) > entered(periods[0]) })
			waiting = slices.Insert(waiting, i, periods[0])
			periods = periods[1:]
		}
		for len(waiting) > 0 && waiting[0].until <= r.op.Call {
			waiting = waiting[1:]
		}

		// Checking the oldest message is sufficient. It may have stopped being visible during the receive.
		if len(waiting) == 0 || waiting[0].until <= r.op.Return {
			continue
		}
		if m := waiting[0].message; s.enteredBy(m) < s.enteredFrom(r.of) {
			s.report(m.violated(model.Linearizable,
				"skipped: visible from %v, but the later message %s was delivered to a receive that started at %v", model.TrueTime(waiting[0].from),
				r.of.id, model.TrueTime(r.op.Call)).By(m.send.ID, r.of.send.ID, r.op.ID))
		}
	}
}

// ownReceipts returns the first receipts of a queue's messages, by message group.
func (s *index) ownReceipts(q *queueIndex) map[string][]*receipt {
	all := map[string][]*receipt{}
	for _, m := range q.messages {
		if m.send != nil && m.content != nil && m.was == nil { // an undeleted message keeps its old place
			receipts := slices.DeleteFunc(slices.Clone(m.receipts[:min(1, len(m.receipts))]), s.mayFollowRejectedMove)
			all[m.group()] = append(all[m.group()], receipts...)
		}
	}
	return all
}

// mayFollowRejectedMove reports whether a message may have been over its queue's maxReceiveCount. A dead letter keeps its receive count, so
// it can be moved again before its first delivery from this queue. If that move is rejected, it returns like a redelivered message.
func (s *index) mayFollowRejectedMove(r *receipt) bool {
	return slices.ContainsFunc(s.routes, func(out route) bool {
		isPolicy := out.from == r.of.queue && out.receives > 0 && out.since <= r.op.Return
		return isPolicy && (r.count > out.receives || (r.count == 0 && s.mayHaveMoved(r.of))) &&
			s.mayRejectDeadLetter(out.to, &model.Operation{Call: max(out.since, r.of.send.Call), Return: r.op.Return})
	})
}

// mayRejectDeadLetter reports whether a queue may have been absent during an operation, or may have had a redrive allow policy.
func (s *index) mayRejectDeadLetter(queue string, during *model.Operation) bool {
	q := s.byQueue[queue]
	return q == nil || !q.existsFor(during) || slices.ContainsFunc(q.changes, func(o *model.Operation) bool {
		policy, _ := attributeIn(o.Request, wire.AttrRedriveAllowPolicy)
		return policy != "" && o.Call <= during.Return
	})
}

package invariants

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/wire"
)

// visiblePeriod is a period in which a message was certainly visible. It ends with the first call that may have received it.
type visiblePeriod struct {
	from, until int64
	message     *seenMessage
	next        *receipt // the receipt that ended the period, if any
	first       bool     // the message had never been received
}

// checkEmpty checks that no receive is empty while a message is certainly visible, and that a long poll returns soon after a message
// arrives. During faults, a long poll may return empty at any time. The check skips a receive if the queue may be at its in-flight limit,
// or if the receive may have reached its limit of dead-letter moves.
func checkEmpty(s *index, q *queueIndex) {
	mayBeFull := s.mayBeFull(q)
	visible := indexPeriods(q.visible)
	moves := s.possibleMoves(q.name)
	for _, o := range q.emptyReceives {
		if mayBeFull(o) {
			continue
		}
		s.report(s.shortPoll(q, o))
		if moves.overlapping(s.lookedAt(q, o), o.Return) < spec.MaxDeadLetters { // otherwise the moves may have ended the receive
			s.report(s.falselyEmpty(q, o, visible))
		}
	}

	for _, o := range q.endedReceives {
		if !q.mayWait(o.Request.(*wire.ReceiveMessageRequest)) {
			s.report(violated(model.PromptDelivery, q.name, "", "a stopping node ended a short poll as if it were a long one"), o.ID)
		}
	}

	for _, p := range visible.byStart {
		if v := s.late(q, p); v != nil && !mayBeFull(p.next.op) {
			s.report(v)
		}
	}
}

// mayBeFull returns a function that reports whether a queue may have been at its in-flight limit during an operation.
func (s *index) mayBeFull(q *queueIndex) func(*model.Operation) bool {
	limit := s.h.Config.MaxInFlight
	var c counterBounds
	for _, m := range q.messages {
		c.addPossible(s, m)
	}
	sortSpans(&c.mayBeInFlight)

	return func(o *model.Operation) bool {
		return limit > 0 && c.mayBeInFlight.overlapping(o.Call, o.Return)+q.unknownReceivesBefore(o.Return)*wire.MaxReceiveMessages >= limit
	}
}

// periodIndex finds a visible period that covers an interval.
type periodIndex struct {
	byStart []*visiblePeriod
	longest []*visiblePeriod // for each i, the period in byStart[:i+1] that ends last
}

func indexPeriods(all []*visiblePeriod) periodIndex {
	byStart := slices.SortedStableFunc(slices.Values(all), func(a, b *visiblePeriod) int { return cmp.Compare(a.from, b.from) })
	longest := slices.Clone(byStart)
	for i := 1; i < len(longest); i++ {
		if longest[i-1].until >= longest[i].until {
			longest[i] = longest[i-1]
		}
	}
	return periodIndex{byStart, longest}
}

// covering returns a period that starts before one time and ends after another, or nil.
func (x periodIndex) covering(from, to int64) *visiblePeriod {
	n, _ := slices.BinarySearchFunc(x.byStart, from, func(p *visiblePeriod, at int64) int { return cmp.Compare(p.from, at) })
	if n == 0 || x.longest[n-1].until <= to {
		return nil
	}
	return x.longest[n-1]
}

// shortPoll reports a long poll that returned empty before its wait time had elapsed.
func (s *index) shortPoll(q *queueIndex, o *model.Operation) *model.Violation {
	wait := int64(o.Request.(*wire.ReceiveMessageRequest).WaitTimeSeconds.Or(0)) * second
	if s.h.MaxPollLatency == 0 || s.disturbedFrom(o, o.Call) || o.Return-o.Call >= wait-wait/50 {
		return nil
	}
	return violated(model.PromptDelivery, q.name, "", "a long poll from %v to %v returned empty before its wait time of %v had passed",
		model.TrueTime(o.Call), model.TrueTime(o.Return), model.TrueTime(wait)).By(o.ID)
}

// lookedAt returns the time from which an empty receive must not have missed a message. A long poll may have started much earlier.
func (s *index) lookedAt(q *queueIndex, o *model.Operation) int64 {
	if s.h.MaxPollLatency > 0 && q.mayWait(o.Request.(*wire.ReceiveMessageRequest)) {
		return max(o.Call, o.Return-s.h.MaxPollLatency-o.HeldUp)
	}
	return o.Call
}

func (s *index) falselyEmpty(q *queueIndex, o *model.Operation, visible periodIndex) *model.Violation {
	since := s.lookedAt(q, o)
	if q.resumedBy(o) > since || (q.mayWait(o.Request.(*wire.ReceiveMessageRequest)) && s.disturbedFrom(o, since)) {
		return nil
	}

	p := visible.covering(since+1, o.Return)
	if p == nil || s.mayBeAtLimit(q, since, o.Return) {
		return nil
	}
	return violated(model.PromptDelivery, q.name, p.message.id,
		"a receive from %v to %v returned empty, but this message was visible from %v until at least %v", model.TrueTime(o.Call),
		model.TrueTime(o.Return), model.TrueTime(p.from), model.TrueTime(p.until)).By(p.message.send.ID, o.ID)
}

// late reports a long poll that kept waiting although a message was visible.
func (s *index) late(q *queueIndex, p *visiblePeriod) *model.Violation {
	if p.next == nil || p.next.op.ResponseLost || s.h.MaxPollLatency == 0 {
		return nil
	}

	o := p.next.op
	from := max(p.from, q.resumedBy(o))
	since := max(o.Call, from)
	limit := s.h.MaxPollLatency + o.HeldUp
	if o.Return-since <= limit || s.disturbedFrom(o, since) || !q.mayWait(o.Request.(*wire.ReceiveMessageRequest)) {
		return nil
	}
	if s.mayBeAtLimit(q, o.Return-limit, o.Return) {
		return nil
	}

	return violated(model.PromptDelivery, q.name, p.message.id,
		"delivered late, at %v, to a long poll that started at %v; the message was visible from %v", model.TrueTime(o.Return),
		model.TrueTime(o.Call), model.TrueTime(from)).By(p.message.send.ID, o.ID)
}

// disturbedFrom reports whether a fault could have delayed an operation when it started, or between an instant and its response.
func (s *index) disturbedFrom(o *model.Operation, since int64) bool {
	return s.disturbed(o, o.Call, o.Call) || s.disturbed(o, since, o.Return)
}

func (s *index) disturbed(o *model.Operation, from, to int64) bool {
	return s.h.Disturbed != nil && s.h.Disturbed(o, from, to)
}

// findVisible computes the visible periods of a queue's messages. A FIFO message counts as visible only while it certainly heads its group.
func findVisible(s *index, q *queueIndex) {
	unclear := map[string]bool{} // groups whose order is unknown
	for _, m := range q.messages {
		if !wire.IsFIFO(q.name) {
			q.visible = append(q.visible, s.visiblePeriods(m)...)
		} else if m.id != "" && !s.hasPosition(m) {
			for _, group := range m.groups() {
				unclear[group] = true
			}
		}
	}

	for _, group := range s.groups(q) {
		if unclear[group[0].group()] {
			continue
		}

		alone := int64(0) // the time by which all earlier messages were certainly removed
		for i, m := range group {
			for _, p := range s.visiblePeriods(m) {
				p.from = max(p.from, alone)
				q.visible = append(q.visible, s.whileFirst(p, group[:i])...)
			}
			if m.was == nil {
				alone = max(alone, s.removedBy(m))
			}
		}
	}
}

// visiblePeriods returns the periods, after the send and after each receipt, in which a message was certainly visible.
func (s *index) visiblePeriods(m *seenMessage) (all []*visiblePeriod) {
	if m.send == nil {
		return nil
	}

	q := s.byQueue[m.queue]
	gone := s.removableFrom(m)
	if len(q.unknownReceives) > 0 {
		gone = min(gone, q.unknownReceives[0].Call) // from then on, a receive of unknown outcome may hold the message
	}

	if from := s.delayOverBy(m); m.acked && from != model.Never {
		p := &visiblePeriod{from: from, until: gone, message: m, first: true}
		p.endAt(m.receipts)
		all = append(all, p)
	}

	for i, r := range m.receipts {
		if i+1 < len(m.receipts) && !r.before(m.receipts[i+1]) {
			break // the order of the two receipts is unknown
		}
		p := &visiblePeriod{from: s.endedBy(m, r.heldAtMost()+s.h.Tolerance), until: gone, message: m}
		p.endAt(m.receipts[i+1:])
		all = append(all, p)
	}

	return slices.DeleteFunc(all, func(p *visiblePeriod) bool { return p.from < 0 || (p.from >= p.until && p.next == nil) })
}

// endAt ends the period at the earliest call that may have received the message.
// It sets p.next only if that call belongs to the first receipt.
func (p *visiblePeriod) endAt(receipts []*receipt) {
	for i, r := range receipts {
		if r.op.Call < p.until {
			p.until = r.op.Call
			p.next = nil
			if i == 0 {
				p.next = r
			}
		}
	}
}

// heldAtMost returns a time by which the receipt has certainly stopped holding its message, or a negative value if there is no bound.
func (r *receipt) heldAtMost() int64 {
	settings := []setting{{op: r.op, timeout: r.most + r.backoff}}
	for _, u := range r.uses {
		if u.deleting || u.result == Rejected {
			continue
		}
		if u.op.Unknown {
			return -model.Never
		}

		s := setting{u.op, u.most, u.mode == wire.VisibilityExtend || u.mode == wire.VisibilityFail}
		if u.mode != wire.VisibilityExact && u.mode != wire.VisibilityRelease {
			s.timeout += r.backoff
		}
		settings = append(settings, s)
	}

	at := int64(0)
	for i, s := range settings {
		if !s.replaced(settings[i+1:], model.Never) {
			at = max(at, s.op.Return+s.timeout)
		}
	}
	return at
}

package invariants

import (
	"slices"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/wire"
)

// counterBounds holds sorted instants, so that two binary searches bound a counter at any time.
type counterBounds struct {
	sent, sentAcked             []int64 // call times of sends that may have taken effect; return times of acknowledged sends
	removable, removed          []int64 // earliest removal times of acknowledged messages; latest removal times
	expired                     []int64 // the expiries in removed; a queue applies them in steps, which need a leader
	heldFrom, heldBefore        []int64 // bounds of the periods in which a message was certainly in flight
	inFlightFrom, inFlightUntil []int64 // bounds of the periods in which a message may have been in flight
	delayedFrom, delayedUntil   []int64 // bounds of the periods in which a message may have been delayed
}

// checkCounters checks that the counters in every read are within their bounds.
// Their sum is the number of stored messages, so they need no cross-check.
func checkCounters(s *index) (vs []*model.Violation) {
	counts := map[string]*counterBounds{}
	for _, q := range s.queues {
		counts[q.name] = &counterBounds{}
	}
	for _, m := range s.messages {
		counts[m.queue].addPossible(s, m)
		if m.send != nil {
			counts[m.queue].add(s, m)
		}
	}

	for _, q := range s.queues {
		c := counts[q.name]
		c.addUnseenCopies(s, q)
		c.sort()
		for _, o := range q.reads {
			vs = collect(vs, c.check(q, s.isTarget(q.name), o, c.lateExpiries(s, q, o)), o.ID)
		}
	}

	return vs
}

func (c *counterBounds) add(s *index, m *seenMessage) {
	c.sent = append(c.sent, m.send.Call)

	by := s.removedBy(m)
	c.removed = append(c.removed, by)
	if by == s.endedBy(m, s.expiredBy(m)) {
		c.expired = append(c.expired, by)
	}

	if !m.acked {
		return
	}

	from := s.removableFrom(m)
	c.sentAcked = append(c.sentAcked, m.send.Return)
	c.removable = append(c.removable, from)
	for i, r := range m.receipts {
		end := min(from, r.heldAtLeast()-s.h.Tolerance)
		if i+1 < len(m.receipts) {
			end = min(end, m.receipts[i+1].op.Call)
		}
		if end > r.op.Return {
			c.heldFrom = append(c.heldFrom, r.op.Return)
			c.heldBefore = append(c.heldBefore, end)
		}
	}
}

// addUnseenCopies adds the copies of published messages that may have reached a queue without any client receiving them.
func (c *counterBounds) addUnseenCopies(s *index, q *queueIndex) {
	for _, p := range s.publishes {
		for range s.ways(p, q.name)*p.times() - len(p.copiesIn(q.name)) {
			c.sent = append(c.sent, p.publish.Call)
			if q.delay.most > 0 {
				c.delayedFrom = append(c.delayedFrom, p.publish.Call)
			}
		}
	}
}

// addPossible adds the periods in which a message may count as in flight or delayed.
func (c *counterBounds) addPossible(s *index, m *seenMessage) {
	from, until := int64(model.Never), int64(0)
	for _, r := range m.receipts {
		from = min(from, r.op.Call)
		if end := s.endedBy(m, r.heldAtMost()); end < 0 {
			until = model.Never
		} else {
			until = max(until, end)
		}
	}

	if len(m.receipts) > 0 {
		until = max(from, min(later(until, s.h.Tolerance), s.removedBy(m)))
		c.inFlightFrom = append(c.inFlightFrom, from)
		c.inFlightUntil = append(c.inFlightUntil, until)
	}

	if m.send == nil {
		return
	}
	if s.byQueue[m.queue].delayOf(m.content).most > 0 {
		c.delayedFrom = append(c.delayedFrom, m.send.Call)
		c.delayedUntil = append(c.delayedUntil, max(m.send.Call, min(s.delayOverBy(m), s.removedBy(m))))
	}
}

// later returns at + by, saturating at Never.
func later(at, by int64) int64 {
	if at > model.Never-by {
		return model.Never
	}
	return at + by
}

// heldAtLeast returns a time until which the receipt certainly keeps its message in flight, unless the message is removed.
func (r *receipt) heldAtLeast() int64 {
	until := r.op.Call + r.least
	for _, u := range r.uses {
		if !u.deleting && u.result != Rejected && u.mode != wire.VisibilityExtend {
			until = min(until, u.op.Call+u.timeout)
		}
	}
	return until
}

func (c *counterBounds) sort() {
	for _, all := range [][]int64{c.sent, c.sentAcked, c.removable, c.removed, c.expired, c.heldFrom, c.heldBefore, c.inFlightFrom,
		c.inFlightUntil,
		c.delayedFrom, c.delayedUntil} {
		slices.Sort(all)
	}
}

// before returns the number of instants earlier than at. The slice must be sorted.
func before(all []int64, at int64) int {
	n, _ := slices.BinarySearch(all, at)
	return n
}

// check checks the counters of one read. If open is set, the queue may hold moved messages that no client has seen. late is the number of
// expired messages that the read may still count.
func (c *counterBounds) check(q *queueIndex, open bool, o *model.Operation, late int) *model.Violation {
	resp, ok := o.Response.(*wire.GetQueueAttributesResponse)
	if !ok {
		return nil
	}

	visible, ok1 := spec.Counter(resp.Attributes, wire.AttrMessages)
	held, ok2 := spec.Counter(resp.Attributes, wire.AttrMessagesNotVisible)
	delayed, ok3 := spec.Counter(resp.Attributes, wire.AttrMessagesDelayed)
	if !ok1 || !ok2 || !ok3 {
		return nil
	}

	total := visible + held + delayed
	least := before(c.sentAcked, o.Call) - before(c.removable, o.Return+1)
	most := before(c.sent, o.Return+1) - before(c.removed, o.Call)
	if total < least || (total > most+late && !open) {
		return violated(model.Linearizable, q.name, "",
			"the counters report %d visible, %d in flight and %d delayed, but the queue holds between %d and %d messages",
			visible, held, delayed, max(0, least), most+late)
	}

	if certain := before(c.heldFrom, o.Call) - before(c.heldBefore, o.Return+1); held < certain {
		return violated(model.Linearizable, q.name, "", "the counters report %d messages in flight, want at least %d", held, certain)
	}

	within := func(from, until []int64) int { return before(from, o.Return+1) - before(until, o.Call) + late }
	if most := within(c.inFlightFrom, c.inFlightUntil); held > most && q.unknownReceivesBefore(o.Return) == 0 {
		return violated(model.MonotonicTime, q.name, "", "the counters report %d messages in flight, want at most %d", held, most)
	}

	// The delay of a FIFO queue also applies to messages that move in.
	if most := within(c.delayedFrom, c.delayedUntil); delayed > most && !(open && wire.IsFIFO(q.name)) {
		return violated(model.MonotonicTime, q.name, "", "the counters report %d delayed messages, want at most %d", delayed, most)
	}
	return nil
}

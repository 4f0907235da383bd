package invariants

import (
	"slices"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/wire"
)

// spans are the starts and the ends of some intervals. Once each is sorted, two binary searches count the intervals at any time.
type spans struct{ starts, ends []int64 }

func (p *spans) add(start, end int64) {
	p.starts = append(p.starts, start)
	p.ends = append(p.ends, end)
}

func sortSpans(all ...*spans) {
	for _, p := range all {
		slices.Sort(p.starts)
		slices.Sort(p.ends)
	}
}

// overlapping returns the number of intervals that have an instant from one time to another.
func (p *spans) overlapping(from, to int64) int { return before(p.starts, to+1) - before(p.ends, from) }

// covering returns a lower bound on the number of intervals that start before one time and end after another.
func (p *spans) covering(from, to int64) int { return before(p.starts, from) - before(p.ends, to+1) }

// counterBounds has the periods in which the messages of a queue certainly counted, and those in which they may have.
type counterBounds struct {
	stored, inFlight                         spans
	mayBeStored, mayBeInFlight, mayBeDelayed spans
	expired                                  []int64 // the expiries that end mayBeStored; a queue applies them in steps, which need a leader
}

// checkCounters checks that the counters in every read are within their bounds.
// Their sum is the number of stored messages, so they need no cross-check.
func checkCounters(s *index, q *queueIndex) {
	var c counterBounds
	for _, m := range q.messages {
		c.addPossible(s, m)
		if m.send != nil {
			c.add(s, m)
		}
	}
	c.addUnseenCopies(s, q)
	sortSpans(&c.stored, &c.inFlight, &c.mayBeStored, &c.mayBeInFlight, &c.mayBeDelayed)
	slices.Sort(c.expired)

	for _, o := range q.reads {
		s.report(c.check(q, s.isTarget(q.name), o, c.lateExpiries(s, q, o)), o.ID)
	}
}

func (c *counterBounds) add(s *index, m *seenMessage) {
	by := s.removedBy(m)
	c.mayBeStored.add(m.send.Call, by)
	if by == s.endedBy(m, s.expiredBy(m)) {
		c.expired = append(c.expired, by)
	}

	if !m.acked {
		return
	}

	from := s.removableFrom(m)
	c.stored.add(m.send.Return, from)
	for i, r := range m.receipts {
		end := min(from, r.heldAtLeast()-s.h.Tolerance)
		if i+1 < len(m.receipts) {
			end = min(end, m.receipts[i+1].op.Call)
		}
		if end > r.op.Return {
			c.inFlight.add(r.op.Return, end)
		}
	}
}

// addUnseenCopies adds the copies of published messages that may have reached a queue without any client receiving them.
func (c *counterBounds) addUnseenCopies(s *index, q *queueIndex) {
	for _, p := range s.publishes {
		for range s.ways(p, q.name)*p.times() - len(p.copiesIn(q.name)) {
			c.mayBeStored.add(p.publish.Call, model.Never)
			if q.delay.most > 0 {
				c.mayBeDelayed.add(p.publish.Call, model.Never)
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
		c.mayBeInFlight.add(from, max(from, min(later(until, s.h.Tolerance), s.removedBy(m))))
	}
	if m.send != nil && s.byQueue[m.queue].delayOf(m.content).most > 0 {
		c.mayBeDelayed.add(m.send.Call, max(m.send.Call, min(s.delayOverBy(m), s.removedBy(m))))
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
	least := c.stored.covering(o.Call, o.Return)
	most := c.mayBeStored.overlapping(o.Call, o.Return)
	if total < least || (total > most+late && !open) {
		return violated(model.Linearizable, q.name, "",
			"the counters report %d visible, %d in flight and %d delayed, but the queue holds between %d and %d messages",
			visible, held, delayed, max(0, least), most+late)
	}

	if certain := c.inFlight.covering(o.Call, o.Return); held < certain {
		return violated(model.Linearizable, q.name, "", "the counters report %d messages in flight, want at least %d", held, certain)
	}

	if most := c.mayBeInFlight.overlapping(o.Call, o.Return) + late; held > most && q.unknownReceivesBefore(o.Return) == 0 {
		return violated(model.MonotonicTime, q.name, "", "the counters report %d messages in flight, want at most %d", held, most)
	}

	// The delay of a FIFO queue also applies to messages that move in.
	if most := c.mayBeDelayed.overlapping(o.Call, o.Return) + late; delayed > most && !(open && wire.IsFIFO(q.name)) {
		return violated(model.MonotonicTime, q.name, "", "the counters report %d delayed messages, want at most %d", delayed, most)
	}
	return nil
}

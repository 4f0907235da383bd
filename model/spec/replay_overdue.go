package spec

import (
	"slices"

	"sqsd/model"
	"sqsd/model/internal/describe"
	"sqsd/wire"
)

// overdue checks that a read reflects everything that was due when it was called. The read's position follows a command that may be old,
// and time advances even without commands.
func (s *Spec) overdue(o *model.Operation, leaderTime func(int64) (earliest, latest wire.Time)) *model.Violation {
	q := s.queue(o.Request.Resource().Key())
	if leaderTime == nil || q == nil || q.behind {
		return nil
	}

	called, _ := leaderTime(o.Call)
	_, responded := leaderTime(o.Return)
	switch o.Request.(type) {
	case *wire.GetQueueAttributesRequest:
		if called > s.now && !s.movesBy(called) {
			return s.overdueCounters(q, o, called).By(o.ID)
		}
	case *wire.ReceiveMessageRequest:
		if called > s.now && !s.movesBy(responded) {
			return s.overdueMessage(q, o, called, responded).By(o.ID)
		}
	}

	return nil
}

// movesBy reports whether a move task may move messages by the given time. Which messages it moves is known only afterwards.
func (s *Spec) movesBy(at wire.Time) bool {
	return slices.ContainsFunc(s.queues, func(q *queueState) bool { t := q.active(); return t != nil && t.due() <= at })
}

func (s *Spec) overdueCounters(q *queueState, o *model.Operation, called wire.Time) *model.Violation {
	resp, ok := o.Response.(*wire.GetQueueAttributesResponse)
	if !ok {
		return nil
	}

	if _, shown := resp.Attributes.Get(wire.AttrPaused); shown && q.pauseEnd() <= called {
		return violated(model.MonotonicTime, q.name, "", "stale read: the queue is paused as of %d, but the request started at %d or later, "+
			"and the pause ended at %d", s.now, called, q.pauseEnd())
	}

	want := q.count(called, true)
	for _, c := range []struct {
		name string
		want int
	}{
		{wire.AttrMessages, want.Visible}, {wire.AttrMessagesNotVisible, want.InFlight}, {wire.AttrMessagesDelayed, want.Delayed},
		{wire.AttrMessagesInBackoff, s.inBackoff(q, called)},
	} {
		if got, ok := Counter(resp.Attributes, c.name); (ok || c.name == wire.AttrMessagesInBackoff) && got != c.want { // absent is 0
			return violated(model.MonotonicTime, q.name, "",
				"stale read: %s is %d as of %d, but the request started at %d or later, when it was %d",
				c.name, got, s.now, called, c.want)
		}
	}
	return nil
}

// overdueMessage checks an empty receive that is not in the log.
func (s *Spec) overdueMessage(q *queueState, o *model.Operation, called, responded wire.Time) *model.Violation {
	inFlight := q.count(called, true).InFlight
	allowed, _ := s.allowance(q, called)
	if limit := s.config.MaxInFlight; (limit > 0 && inFlight >= limit) || allowed == 0 {
		return nil
	}

	if o.Err != nil && o.Err.Code == wire.OverLimit {
		return violated(model.MonotonicTime, q.name, "",
			"stale read: got %s for the in-flight limit as of %d, but the request started at %d or "+
				"later, when %d messages were in flight", describe.Result(nil, o.Err), s.now, called, inFlight)
	}

	if m := q.receivableThroughout(called, responded); m != nil {
		return violated(model.MonotonicTime, q.name, m.id,
			"stale read: the receive was empty as of %d, but started at %d or later, and this message was visible from %d", s.now, called,
			m.hiddenUntil())
	}
	return nil
}

// receivableThroughout returns a message that is receivable throughout an interval, or nil.
func (q *queueState) receivableThroughout(from, until wire.Time) *message {
	line := q.messages
	if q.fifo != nil {
		line = q.line()
	}

	period := q.seconds(wire.AttrMessageRetentionPeriod)
	blocked := map[string]bool{} // by FIFO message group
	for _, m := range line {
		group := m.content.MessageGroupID
		switch {
		case (m.fate == stored && from >= m.sentAt+period) || (q.fifo != nil && (blocked[group] || q.isLeaving(group))):
		case m.fate != stored || from < m.hiddenUntil():
			blocked[group] = true
		case until < m.sentAt+period:
			return m
		}
	}
	return nil
}

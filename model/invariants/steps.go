package invariants

import (
	"slices"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/wire"
)

// A shard handles due messages in bounded steps, so some can be late. This file bounds the lag, as described under "Tolerances" in
// docs/internals/checks.md. Visibility timeouts and the delays of standard queues may be late only where the specification postpones them.

// isPostponed reports whether a message may have waited for a step.
func (s *index) isPostponed(m *seenMessage) bool {
	return s.h.Postponed[m.id] || m.id == "" && len(s.h.Postponed) > 0
}

// endedBy returns a time by which a message's timer, which is due at the given time, has certainly fired.
func (s *index) endedBy(m *seenMessage, due int64) int64 {
	if due < 0 || !s.isPostponed(m) {
		return due
	}
	return s.doneBy(m, due)
}

// mayFallBehind reports whether a queue may have held more messages than it handles in one step.
func (s *index) mayFallBehind(q *queueIndex) bool {
	return s.isTarget(q.name) || s.isRecipient(q.name) || !spec.FitsOneStep(&s.h.Config, q.sent, q.sentBytes)
}

// catchUpTime bounds how long a queue stays behind without faults. The queues of a shard take turns, so the messages of all of them count.
func (s *index) catchUpTime() int64 {
	return spec.CatchUpTime(&s.h.Config, len(s.messages)+len(s.publishes)*len(s.subscribers), s.h.MaxPollLatency) + s.h.Tolerance
}

// doneBy returns a time by which a message's queue has certainly completed the work due at the given time, or Never if there is none.
func (s *index) doneBy(m *seenMessage, due int64) int64 {
	if !s.mayFallBehind(s.byQueue[m.queue]) && !s.isPostponed(m) {
		return due
	}
	for catchUp := s.catchUpTime(); m.send != nil && s.h.MaxPollLatency > 0 && due <= s.lastCall; due += catchUp {
		if !s.disturbed(m.send, due, due+catchUp) {
			return due + catchUp
		}
	}
	return model.Never
}

// delayOverBy returns a time by which the delay of a message has certainly ended, or Never if there is none.
func (s *index) delayOverBy(m *seenMessage) int64 {
	delay := s.byQueue[m.queue].delayOf(m.content).most
	if delay == 0 {
		return later(m.send.End(), 1) // no clock is involved
	}
	due := later(m.send.End(), delay+s.h.Tolerance)
	if wire.IsFIFO(m.queue) {
		return s.doneBy(m, due)
	}
	return s.endedBy(m, due)
}

// lateExpiries returns how many expired messages a read may still count. Expiry is immediate unless more messages expire at once than fit
// in one step. That happens after a fault, because replicated time stops without a leader and then jumps.
func (c *counterBounds) lateExpiries(s *index, q *queueIndex, o *model.Operation) (late int) {
	if !s.mayFallBehind(q) {
		return 0
	}
	catchUp := s.catchUpTime()
	if !s.disturbed(o, o.Call-catchUp, o.Call) {
		return 0
	}
	for _, at := range slices.Backward(c.expired[:before(c.expired, o.Call)]) {
		if !s.disturbed(o, at-catchUp-s.h.Tolerance, at) {
			break
		}
		late++
	}
	return late
}

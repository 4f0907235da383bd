package invariants

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/wire"
)

// A shard handles due messages in bounded steps, so some can be late. This file derives which ones, and by how much, from "Many messages
// due at once" in docs/reference/clock-rules.md. It takes no rule or number from the specification, which follows the server's scheduler
// and would excuse that scheduler's flaws.
//
// The estimate of what is due counts all messages sent so far, which is generous with a small Config.DueBatch. The specification needs the
// exact steps because their effects outlast them: they decide the turns of groups, and the position and retention of a long delay.

// The manual's numbers. Config.DueBatch replaces the first, and can lower the size of a step.
const (
	dueAtOnce    = 4096
	stepMessages = 96 // the smallest step: the expiry of messages with a group
	stepBytes    = 4 << 20
	stepInterval = second / 100
)

// workPerMessage bounds a message's share of dueAtOnce: its timeout, its backoff, and its expiry, which fills a step of 256 with 96.
const workPerMessage = 1 + 1 + 3

func (s *index) entrySize() int { return cmp.Or(s.h.Config.DueBatch, dueAtOnce) }
func (s *index) stepSize() int  { return min(s.entrySize(), stepMessages) }

// findArrivals records when each message may first have existed. One with a long delay arrives again at its end.
func (s *index) findArrivals() {
	s.hasUnseen = s.h.RecoveredAt > 0 || slices.ContainsFunc(s.h.Commits, func(c model.Commit) bool { return model.IsImport(c.Request) })

	for _, m := range s.messages {
		if m.send == nil {
			s.hasUnseen = true
		} else {
			s.arrivals = append(s.arrivals, m.send.Call)
		}
		if m.send != nil && m.longDelay() > 0 {
			s.arrivals = append(s.arrivals, m.send.Call+m.longDelay())
			s.longDelays++
		}
	}

	for _, p := range s.publishes {
		for range s.subscribers {
			s.arrivals = append(s.arrivals, p.publish.Call)
		}
	}

	slices.Sort(s.arrivals)
}

// mayBeBehind reports whether the manual lets a queue be behind at some time. Messages move, so those of all shards count.
func (s *index) mayBeBehind(q *queueIndex, at int64) bool {
	at = later(at, s.h.Tolerance)
	if s.hasUnseen || before(s.arrivals, at)*workPerMessage > s.entrySize() {
		return true
	}

	startsSteps := func(o *model.Operation) bool {
		_, setsDelay := attributeIn(o.Request, wire.AttrDelaySeconds)
		_, retries := attributeIn(o.Request, wire.AttrRetryNow)
		delaysAll := setsDelay && wire.IsFIFO(q.name)
		affectsAll := delaysAll || retries
		return affectsAll && o.Call <= at
	}

	mayExpire := before(s.arrivals, at-q.retention.least) > 0
	hasSteps := mayExpire || slices.ContainsFunc(q.changes, startsSteps)
	return hasSteps && s.mayFallBehind(q)
}

// mayBeLate reports whether a message that is due at some time may wait for a step. The replay of the log can only withdraw the manual's
// permission, for a message that did not wait.
func (s *index) mayBeLate(m *seenMessage, due int64) bool {
	mayBeAny := m.id == "" && len(s.h.Postponed) > 0
	hasWaited := mayBeAny || s.h.Postponed[spec.RealID(m.id)]
	return hasWaited && s.mayBeBehind(s.byQueue[m.queue], due)
}

// endedBy returns a time by which a message's timer, which is due at the given time, has certainly fired.
func (s *index) endedBy(m *seenMessage, due int64) int64 {
	if due < 0 || !s.mayBeLate(m, due) {
		return due
	}
	return s.doneBy(m, due)
}

// mayFallBehind reports whether a queue may have held more messages than it handles in one step.
func (s *index) mayFallBehind(q *queueIndex) bool {
	return s.isTarget(q.name) || s.isRecipient(q.name) || q.sent > s.stepSize() || q.sentBytes >= stepBytes
}

// catchUpTime bounds how long a queue stays behind without faults. The queues of a shard take turns, so the messages of all of them count.
// Each step is a log entry, which commits as promptly as a long poll returns.
func (s *index) catchUpTime() int64 {
	steps := (len(s.messages)+s.longDelays*scheduledWork+len(s.publishes)*len(s.subscribers))/s.stepSize() + 1
	return int64(steps)*(stepInterval+s.h.MaxPollLatency) + s.h.Tolerance
}

// doneBy returns a time by which a message's queue has certainly completed the work due at the given time, or Never if there is none.
func (s *index) doneBy(m *seenMessage, due int64) int64 {
	if !s.mayFallBehind(s.byQueue[m.queue]) && !s.mayBeLate(m, due) {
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

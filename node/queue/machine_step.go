package queue

import (
	"cmp"
	"math"
	"slices"

	"sqsd/node/codec"
	"sqsd/wire"
)

// Any number of messages can be due at once, and all queues of a shard wait while an entry handles them. Due work therefore has a budget:
//
//	when                   for                                   budget
//	an entry begins        the timers, in time order             Limits.DueBatch
//	every stepInterval     the queues that are behind, in turn   maxStep
//	every stepInterval     expired deduplication records         maxStep
//	attributes change      their queue                           maxStep
//	a receive              its queue's timeouts and delays       one batch
//
// A queue is "behind" while it has due messages that no budget has covered. Its timers are then off, so it uses none of the budget that
// keeps the other queues on time. machine_step_legacy.go has the rules of the formats before codec.FormatDueSteps.
const (
	stepInterval wire.Time = 10 // ms
	// maxStep is a number of messages. Limits.DueBatch can lower it.
	maxStep = 256
	// maxStepGrouped limits the grouped messages that one step expires, since each may cost a read and a write of another group.
	maxStepGrouped = 96
)

// stepSize returns the budget of one step.
func (m *Machine) stepSize() int {
	if m.format < codec.FormatBoundedSteps {
		return math.MaxInt
	}
	return min(maxStep, max(1, m.limits.DueBatch))
}

// advance moves the clock to target, and does as much due work as the budgets allow.
func (m *Machine) advance(target, nextTaskStep wire.Time) {
	if m.stopsClock {
		m.advanceLegacy(target)
		return
	}

	target = max(m.now, target)
	isStepDue := m.nextStep() <= target
	left := max(1, m.limits.DueBatch)

	for m.err == nil && m.timers.Len() > 0 && m.timers.Min().due <= target {
		q := m.timers.Min()
		m.now = max(m.now, q.due)
		m.endPause(q)
		m.expireKept(q)
		q.bucket.refill(q.rate, m.now)

		if !q.behind {
			left -= m.step(q, left)
		}
		switch {
		case left <= 0 || q.nextTimeout() <= m.now: // the task would skip the messages whose timeouts and delays are overdue
			m.postponeTask(q, target+stepInterval)
		case target-m.now > maxTaskLag && m.format >= codec.FormatPacedTasks:
			m.postponeTask(q, target)
		default:
			left -= m.runTask(q, nextTaskStep)
		}
		m.touch(q)
	}

	m.now = target
	if isStepDue {
		m.stepBehind()
		m.sweep()
	}
}

// IsBehind reports whether a queue has due messages that wait for a step.
func (m *Machine) IsBehind(queueName string) bool {
	q, ok := m.names.Get(queueName)
	return ok && q.behind
}

// nextStep returns when the queues that are behind get their next step.
func (m *Machine) nextStep() wire.Time { return (m.now/stepInterval + 1) * stepInterval }

// step handles a queue's due messages, oldest first, and returns the cost. The limit applies to each kind of work, so none starves another.
func (m *Machine) step(q *queue, limit int) (cost int) {
	cost = m.endTimeouts(q, limit) + m.endDelays(q, limit)
	if q.delayTo != 0 {
		m.reapplyDelay(q)
		cost += m.stepSize()
	}

	budget := m.expiryBudget(limit)
	m.expire(q, &budget)

	m.setBehind(q, m.isOverdue(q))
	if q.behind {
		m.probe(ProbeStepEnded)
	}
	return cost + budget.cost()
}

// nextBehind selects one of the queues that are behind by the time, so that they take turns without a stored cursor.
func (m *Machine) nextBehind(now wire.Time) *queue {
	return m.behind[now/stepInterval%wire.Time(len(m.behind))]
}

// stepBehind spends one step on the queues that are behind.
func (m *Machine) stepBehind() {
	for left := m.stepSize(); left > 0 && len(m.behind) > 0 && m.err == nil; {
		q := m.nextBehind(m.now)
		left -= max(1, m.step(q, left))
		if q.behind {
			m.probe(ProbeManySteps)
		}
		m.touch(q)
	}
}

// stepForReceive makes enough due messages visible for one receive, so that steps limit neither a consumer's latency nor its throughput.
func (m *Machine) stepForReceive(q *queue, req *wire.ReceiveMessageRequest) {
	if q.behind && !m.stopsClock && !q.isSuspended() {
		m.endTimeouts(q, wire.MaxReceiveMessages)
		m.endSomeDelays(q, q.delaysFor(req), maxStep)
	}
}

// delaysFor returns how many delays a receive may end. The end of a long one reads and copies a body, and flow control has admitted the
// receive only for the messages that it asks for.
func (q *queue) delaysFor(req *wire.ReceiveMessageRequest) int {
	if q.scheduled.messages > 0 {
		return int(req.MaxNumberOfMessages.Or(1))
	}
	return wire.MaxReceiveMessages
}

// isOverdue reports whether a queue has due messages.
func (m *Machine) isOverdue(q *queue) bool {
	hasTimedOut := !m.stopsClock && q.nextTimeout() <= m.now
	return hasTimedOut || m.attributesDue(q) <= m.now
}

// attributesDue returns when the retention period or the FIFO delay first affects a message. A time up to m.now is exact.
func (m *Machine) attributesDue(q *queue) wire.Time {
	if q.delayTo != 0 {
		return 0
	}

	since := never
	if q.isFIFO {
		since = q.nextEndOfDelay()
	}

	if at := q.firstExpiry(&m.deferral); at <= m.now && at == m.deferral.expiry(q, wire.Time(q.oldest.time)) && m.err == nil {
		s := m.mustBeStored(q, q.oldest.ordinal) // q.oldest is only a lower bound, so tighten it
		q.setOldest(s.ordinal, &s.header)
	}
	return min(since, q.firstExpiry(&m.deferral))
}

// setBehind adds a queue to m.behind or removes it.
func (m *Machine) setBehind(q *queue, behind bool) {
	if behind == q.behind {
		return
	}

	i, _ := slices.BinarySearchFunc(m.behind, q, func(a, b *queue) int { return cmp.Compare(a.id, b.id) })
	q.behind = behind
	if behind {
		m.behind = slices.Insert(m.behind, i, q)
	} else {
		m.behind = slices.Delete(m.behind, i, i+1)
	}
}

// schedule sets the timers of a queue.
func (m *Machine) schedule(q *queue) {
	due := q.nextDue(&m.deferral)
	if m.stopsClock {
		due = min(due, q.nextLegacyTimer())
	}

	if due != q.due {
		q.due = due
		m.timers.Fix(q)
	}

	due = q.nextSweep()
	if due != q.sweepDue {
		q.sweepDue = due
		m.sweeps.Fix(q)
	}
}

package queue

import (
	"cmp"
	"math"
	"slices"

	"sqsd/node/codec"
	"sqsd/wire"
)

// This file applies due work in the formats before codec.FormatDueSteps, whose results must never change. There only expiry and FIFO delays
// can fall behind. All other timers are exact, and an entry that has fired Limits.DueBatch of them stops the clock. The caller then skips
// the entry's commands and proposes them again, because a visibility timeout that started at a lagging time would end too early.

// setStopsClock selects the rules of this file, or those of machine_step.go. The store does not record which apply: each entry does.
func (m *Machine) setStopsClock(stops bool) {
	if stops == m.stopsClock {
		return
	}
	m.stopsClock = stops
	for _, q := range slices.Clone(m.timers.Items()) {
		m.schedule(q)
	}
}

// nextLegacyTimer returns the earliest of the timers that also run while a queue is behind.
func (q *queue) nextLegacyTimer() wire.Time {
	if q.isFIFO {
		return min(q.inFlight.nextEnd(), q.nextSweep())
	}
	return min(q.nextTimeout(), q.nextSweep())
}

// advanceLegacy moves the clock towards target. Timers that are due in the same millisecond always fire together.
func (m *Machine) advanceLegacy(target wire.Time) {
	defer m.stepFurthestBehind(m.nextStep())
	transitions := 0
	for m.err == nil {
		if m.timers.Len() == 0 || m.timers.Min().due > target {
			m.now = max(m.now, target)
			return
		}

		q := m.timers.Min()
		if q.due > m.now && transitions >= max(1, m.limits.DueBatch) {
			return
		}

		m.now = max(m.now, q.due)
		transitions += m.endPause(q) + m.endTimeouts(q, math.MaxInt) + m.stepLegacy(q) + m.runTask(q, 0) + m.sweepLegacy(q, target)
		m.touch(q)
	}
}

// stepLegacy runs one step of delays and expiry, and returns the number of transitions.
func (m *Machine) stepLegacy(q *queue) (n int) {
	if !q.isFIFO {
		n = m.endDelays(q, math.MaxInt)
	}

	if q.behind {
		return n
	}

	n += m.endDelays(q, m.stepSize())
	if q.delayTo != 0 {
		m.reapplyDelay(q)
	}

	budget := m.expiryBudget(math.MaxInt)
	n += m.expire(q, &budget)
	m.setBehind(q, m.isOverdue(q))
	return n
}

// stepFurthestBehind runs a step for the queue that is furthest behind, if the clock has reached due.
func (m *Machine) stepFurthestBehind(due wire.Time) {
	if len(m.behind) == 0 || m.now < due {
		return
	}

	q := slices.MinFunc(m.behind, func(a, b *queue) int { return cmp.Compare(m.attributesDue(a), m.attributesDue(b)) })
	m.setBehind(q, false)
	m.stepLegacy(q)
	m.touch(q)
}

// sweepLegacy deletes a batch of expired deduplication records and returns their number. It defers the rest until after target. Before
// codec.FormatIncrementalDedupSweep, a sweep runs every millisecond until no expired record remains.
func (m *Machine) sweepLegacy(q *queue, target wire.Time) (n int) {
	if q.nextSweep() > m.now {
		return 0
	}

	q.swept = m.now
	limit := min(maxStep, max(1, m.limits.DueBatch))
	n = m.sweepDedupRecords(q, limit)
	if n == limit && m.format >= codec.FormatIncrementalDedupSweep {
		q.swept = max(m.now, target) + stepInterval
	}
	return n
}

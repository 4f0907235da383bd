package queue

import (
	"cmp"
	"math"
	"slices"

	"sqsd/node/codec"
	"sqsd/wire"
)

// A shorter retention period or a new FIFO delay can affect every message of a queue at once. To keep the shard's other queues responsive,
// the machine does this work in bounded steps. A queue with work left after a step is "behind": its expiry and FIFO delay timers are off
// until its next step. Whenever the clock crosses a multiple of stepInterval, the queue that is furthest behind runs one step.
const (
	stepInterval wire.Time = 10 // ms
	// maxStep limits the messages that one step expires, makes visible or delays again, each counted separately. Limits.DueBatch can lower it.
	// Expiry is also limited by maxStepBytes.
	maxStep = 256
	// maxStepGrouped limits the grouped messages that one step expires, since each may cost a read and a write of another group.
	maxStepGrouped = 96
)

// budget is the work that a step has left.
type budget struct{ messages, grouped, bytes int }

func (b *budget) isSpent() bool { return b.messages <= 0 || b.grouped <= 0 || b.bytes <= 0 }

// spend charges for one message with the given group ID, which may be empty, and body size.
func (b *budget) spend(group string, size int) {
	b.messages--
	b.bytes -= size
	if group != "" {
		b.grouped--
	}
}

// stepBudget returns the expiry budget of one step. Expiry reads whole records, so body sizes count. The last message
// may exceed the byte limit.
func (m *Machine) stepBudget() budget {
	b := budget{m.stepSize(), math.MaxInt, math.MaxInt}
	if m.format >= codec.FormatBoundedSteps {
		b.bytes = maxStepBytes
	}
	if m.format >= codec.FormatGroupedExpiryLimit {
		b.grouped = maxStepGrouped
	}
	return b
}

// stepSize returns the maximum number of messages that one step processes.
func (m *Machine) stepSize() int {
	if m.format < codec.FormatBoundedSteps {
		return math.MaxInt
	}
	return min(maxStep, max(1, m.limits.DueBatch))
}

// step runs one bounded step of delay changes and expiry, and returns the number of transitions.
func (m *Machine) step(q *queue) (n int) {
	if n = m.endDelays(q); q.behind {
		return n
	}
	if q.delayTo != 0 {
		m.reapplyDelay(q)
	}
	n += m.expire(q)
	if m.overdue(q) <= m.now {
		m.probe(ProbeStepEnded)
		m.setBehind(q, true)
	}
	return n
}

// stepBehind runs a step for the queue that is furthest behind, if the clock has crossed a multiple of stepInterval since before.
func (m *Machine) stepBehind(before wire.Time) {
	if len(m.behind) == 0 || m.now/stepInterval == before/stepInterval {
		return
	}
	q := slices.MinFunc(m.behind, func(a, b *queue) int {
		return cmp.Or(cmp.Compare(m.overdue(a), m.overdue(b)), cmp.Compare(a.id, b.id))
	})
	m.setBehind(q, false)
	if m.step(q); q.behind {
		m.probe(ProbeManySteps)
	}
	m.touch(q)
}

// overdue returns the due time of the queue's oldest step work. A result after m.now means that the queue has caught up.
func (m *Machine) overdue(q *queue) wire.Time {
	if q.delayTo != 0 {
		return 0
	}
	since := never
	if q.isFIFO && q.delayed.count > 0 {
		since = q.endOfDelay(q.delayed.at(0))
	}
	if at := q.firstExpiry(&m.reprieve); at <= m.now && at == m.reprieve.expiry(q, wire.Time(q.oldest.second)) && m.err == nil {
		s := m.mustBeStored(q, q.oldest.first) // q.oldest is only a lower bound, so tighten it
		q.setOldest(s.ordinal, &s.header)
	}
	return min(since, q.firstExpiry(&m.reprieve))
}

// setBehind adds a queue to m.behind or removes it.
func (m *Machine) setBehind(q *queue, behind bool) {
	if behind && !q.behind {
		m.behind = append(m.behind, q)
	} else if q.behind && !behind {
		m.behind = slices.DeleteFunc(m.behind, func(other *queue) bool { return other == q })
	}
	q.behind = behind
}

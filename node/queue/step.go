package queue

import (
	"cmp"
	"math"
	"slices"

	"sqsd/node/codec"
	"sqsd/wire"
)

// A change of a queue's attributes may concern all of its messages at once: a shorter retention, or another delay of a FIFO queue. To keep
// log entries short, so that the other queues of the shard go on, a step does that for the oldest messages. If it leaves some, the queue is
// behind, and its retentions and delays wait for the next step. When the clock comes to another multiple of stepInterval, the queue that is
// furthest behind makes a step.
const (
	stepInterval wire.Time = 10 // ms
	// maxStep is how many messages a step expires, makes visible, and delays again, unless Limits.DueBatch is less. Those that expire have
	// maxStepBytes.
	maxStep = 256
	// maxStepGrouped is how many of those that expire may have a message group. Each may be of another one, which is read and written, too.
	maxStepGrouped = 96
)

// budget is what a step may still do.
type budget struct{ messages, grouped, bytes int }

func (b *budget) isSpent() bool { return b.messages <= 0 || b.grouped <= 0 || b.bytes <= 0 }

// spend takes a message of a group, if that is not empty, with a body of so many bytes.
func (b *budget) spend(group string, size int) {
	b.messages--
	b.bytes -= size
	if group != "" {
		b.grouped--
	}
}

// stepBudget is the budget for the messages that a step expires. Their records are read, so their bodies count; the last one may go beyond.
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

// stepSize is how many messages a step may do. Entries of the first format did all at once.
func (m *Machine) stepSize() int {
	if m.format < codec.FormatBoundedSteps {
		return math.MaxInt
	}
	return min(maxStep, max(1, m.limits.DueBatch))
}

// step ends delays and retentions, and returns the number of transitions.
func (m *Machine) step(q *queue) (n int) {
	if n = m.endDelays(q); q.behind {
		return n
	}
	if q.delayTo != 0 {
		m.delayAgain(q)
	}
	n += m.expire(q)
	if m.overdue(q) <= m.now {
		m.probe(probeStepEnded)
		m.setBehind(q, true)
	}
	return n
}

// stepBehind makes a step after the clock has gone on.
func (m *Machine) stepBehind(before wire.Time) {
	if len(m.behind) == 0 || m.now/stepInterval == before/stepInterval {
		return
	}
	q := slices.MinFunc(m.behind, func(a, b *queue) int {
		return cmp.Or(cmp.Compare(m.overdue(a), m.overdue(b)), cmp.Compare(a.id, b.id))
	})
	m.setBehind(q, false)
	if m.step(q); q.behind {
		m.probe(probeManySteps)
	}
	m.touch(q)
}

// overdue is when the first thing was due that a step does, or a time to come.
func (m *Machine) overdue(q *queue) wire.Time {
	if q.delayTo != 0 {
		return 0
	}
	since := never
	if q.isFIFO && q.delayed.count > 0 {
		since = q.endOfDelay(q.delayed.at(0))
	}
	if at := q.firstExpiry(); at <= m.now && at == wire.Time(q.oldest.second)+q.retention && m.err == nil {
		s := m.mustBeStored(q, q.oldest.first) // the time in q.oldest may be too early
		q.oldest = position{s.ordinal, uint64(s.enqueued)}
	}
	return min(since, q.firstExpiry())
}

// setBehind says whether a queue waits for a step.
func (m *Machine) setBehind(q *queue, is bool) {
	if is && !q.behind {
		m.behind = append(m.behind, q)
	} else if q.behind && !is {
		m.behind = slices.DeleteFunc(m.behind, func(other *queue) bool { return other == q })
	}
	q.behind = is
}

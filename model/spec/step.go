package spec

import (
	"cmp"
	"math"
	"slices"

	"sqsd/model"
	"sqsd/wire"
)

// A change of the retention period, or of the delay of a FIFO queue, can affect every message at once. From format 2 on, a queue handles at
// most maxStep messages in one step. If any are left, the queue is behind and waits: whenever the time reaches a new multiple of
// stepInterval, the queue that is furthest behind takes a step.
const (
	stepInterval wire.Time = 10
	maxStep      int       = 256
)

// maxStepGrouped is how many of the messages that expire in one step may have a message group, from format 3 on.
const maxStepGrouped = 96

// stepping is how far a queue is with that.
type stepping struct {
	behind  bool
	oldest  wire.Time // no message was sent before
	delayed wire.Time // no message was sent before whose delay is not over
	delayTo uint64    // a longer delay may hide messages again that have positions before it; 0 if there are none
}

func (s *Spec) stepSize() int {
	if s.format < formatBoundedSteps {
		return math.MaxInt
	}
	return maxStepOf(&s.config)
}

// maxStepOf is how many messages a queue expires or delays in one step under the given configuration.
func maxStepOf(c *model.Config) int {
	if c.DueBatch == 0 {
		return maxStep
	}
	return min(maxStep, c.DueBatch)
}

// FitsOneStep reports whether a queue can expire or delay that many messages, with bodies of that total size, in one step.
func FitsOneStep(c *model.Config, messages, bytes int) bool {
	return messages <= min(maxStepOf(c), maxStepGrouped) && bytes < maxStepBytes
}

// CatchUpTime bounds how long a shard with a leader takes to expire that many messages or to end their delays. Each step is a log entry,
// which takes at most commit to apply. Both times are in ns.
func CatchUpTime(c *model.Config, messages int, commit int64) int64 {
	return int64(messages/min(maxStepOf(c), maxStepGrouped)+1) * (int64(stepInterval)*1e6 + commit)
}

// makeStep does what is due by now in a queue, the oldest first.
func (s *Spec) makeStep(q *queueState) {
	if q.behind {
		return
	}
	s.endDelays(q)
	s.delayAgain(q)
	s.expire(q)
	q.oldest, q.delayed = never, never
	for _, m := range q.messages {
		q.oldest = min(q.oldest, m.sentAt)
		if m.delayed {
			q.delayed = min(q.delayed, m.cameAt)
		}
	}
	q.behind = q.overdue() <= s.now
	s.noteWaiting(q) // during the step, delays that it has left for the next one seemed to be over
}

// stepBehind lets one queue go on that is behind.
func (s *Spec) stepBehind(before wire.Time) {
	if s.now/stepInterval == before/stepInterval {
		return
	}
	var furthest *queueState
	for _, q := range s.queues {
		if q.behind && (furthest == nil ||
			cmp.Or(cmp.Compare(q.overdue(), furthest.overdue()), q.serial-furthest.serial) < 0) {
			furthest = q
		}
	}
	if furthest != nil {
		furthest.behind = false
		s.makeStep(furthest)
	}
}

// overdue is when the first thing was due that is still to be done.
func (q *queueState) overdue() wire.Time {
	if q.delayTo != 0 {
		return 0
	}
	since := never
	for _, m := range q.messages {
		since = min(since, m.sentAt+q.seconds(wire.AttrMessageRetentionPeriod))
		if m.delayed {
			since = min(since, m.delayEnds())
		}
	}
	return since
}

// catchUp ends a queue's being behind if clients or a move task have taken what was left.
func (q *queueState) catchUp(now wire.Time) { q.behind = q.behind && q.overdue() <= now }

// delayEnds is the end of a message's delay in a FIFO queue. The delay of a restored message begins again.
func (m *message) delayEnds() wire.Time { return m.cameAt + m.queue.seconds(wire.AttrDelaySeconds) }

func (s *Spec) endDelays(q *queueState) {
	left := s.stepSize()
	for _, m := range q.messages {
		if m.delayed && m.delayEnds() <= s.now && left > 0 {
			m.delayed, m.visibleAt = false, m.delayEnds()
			left--
		}
	}
	s.noteWaiting(q)
}

// delayAgain hides messages of a FIFO queue that nobody has received there, if the delay is longer than it was. The latest ones go first.
func (s *Spec) delayAgain(q *queueState) {
	if q.delayTo == 0 {
		return
	}
	from := q.delayTo - min(q.delayTo, uint64(s.stepSize()))
	isDone := true
	for _, m := range q.messages {
		switch {
		case s.now >= m.delayEnds() || m.position >= q.delayTo:
		case m.position < from:
			isDone = false
		case m.current == nil && !m.returned:
			m.delayed = true
		}
	}
	if q.delayTo = from; isDone {
		q.delayTo = 0
	}
	s.noteWaiting(q)
}

// expire removes messages whose retention is over. In a standard queue those that came from other queues are first, by age. Those of a step
// have maxStepBytes; the last one may go beyond.
func (s *Spec) expire(q *queueState) {
	var over []*message
	for _, m := range q.messages {
		if s.now >= m.sentAt+q.seconds(wire.AttrMessageRetentionPeriod) {
			over = append(over, m)
		}
	}
	slices.SortStableFunc(over, func(a, b *message) int {
		switch {
		case a.sentAt < a.cameAt && b.sentAt < b.cameAt:
			return cmp.Compare(a.sentAt, b.sentAt)
		case a.sentAt < a.cameAt:
			return -1
		case b.sentAt < b.cameAt:
			return 1
		}
		return 0
	})
	size, grouped := 0, 0
	for _, m := range over[:min(len(over), s.stepSize())] {
		if size >= maxStepBytes && s.format >= formatBoundedSteps || grouped == maxStepGrouped && s.format >= formatGroupedExpiryLimit {
			return
		}
		if m.content.MessageGroupID != "" {
			grouped++
		}
		size += len(m.content.MessageBody)
		s.remove(m, expired)
	}
}

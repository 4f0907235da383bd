package spec

import (
	"cmp"
	"math"
	"slices"

	"sqsd/model"
	"sqsd/wire"
)

// A change of the retention period, or of a FIFO queue's delay, can affect every message at once. From format 2 on, a queue processes at
// most maxStep messages per step. If more are due, the queue is behind and waits: each time replicated time reaches a new multiple of
// stepInterval, the queue that is furthest behind runs one step.
const (
	stepInterval wire.Time = 10
	maxStep      int       = 256
)

// maxStepGrouped limits the messages with a message group that expire in one step, from format 3 on.
const maxStepGrouped = 96

// stepping is a queue's progress through those steps.
type stepping struct {
	behind  bool
	oldest  wire.Time // lower bound on the send times of all messages
	delayed wire.Time // lower bound on the arrival times of delayed messages
	delayTo uint64    // a longer delay may still hide the messages before this position; 0 if there are none
}

func (s *Spec) stepSize() int {
	if s.format < formatBoundedSteps {
		return math.MaxInt
	}
	return maxStepOf(&s.config)
}

// maxStepOf returns how many messages a queue expires or delays in one step under the given configuration.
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

// makeStep applies one step of a queue's due delays and expiries, oldest first.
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
	s.noteWaiting(q) // during the step, delays deferred to the next step appeared to have ended
}

// stepBehind runs one step of the queue that is furthest behind, if time has reached a new multiple of stepInterval.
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

// overdue returns the due time of the queue's earliest pending work.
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

// catchUp clears q.behind if clients or a move task have removed the overdue messages.
func (q *queueState) catchUp(now wire.Time) { q.behind = q.behind && q.overdue() <= now }

// delayEnds returns the end of a message's delay in a FIFO queue. The delay of a restored message restarts.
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

// delayAgain applies a longer delay to the messages of a FIFO queue that have not been received there, newest first.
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

// expire removes messages whose retention period has ended. In a standard queue, messages moved from other queues expire first, oldest
// first. A step removes up to maxStepBytes of bodies; its last message may exceed the limit.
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

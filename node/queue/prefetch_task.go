package queue

import (
	"slices"

	"sqsd/wire"
)

// taskSteps prefetches the messages that a move task will examine. A late entry may run all the steps that were due since the previous one.
func (p *Prefetch) taskSteps(q *queue) {
	t := q.activeTask()
	if t == nil || t.due() > p.now {
		return
	}

	count, interval := t.rateLimit()
	_, mean, _ := p.m.MessageSizes(q.id)
	steps := int((p.now-t.due())/interval) + 1
	if p.spaced {
		steps = 1
	}
	moves := min(steps*min(count, maxStepBytes/max(1, mean)+1), p.budget+count) + 1 // a step ends at the message after its last

	from := max(t.from, q.oldest.ordinal)
	if len(t.positions) == 0 {
		p.taskPage(q, t, from, moves, 0, min(steps, p.budget/maxStepScan+1)*maxStepScan)
		return
	}

	for i, _ := slices.BinarySearch(t.positions, from); i < len(t.positions) && moves > 0; i++ {
		p.message(q, t.positions[i])
		if q.inFlight.find(t.positions[i]) == nil {
			moves--
		}
	}
}

// taskPage prefetches a page of a task's messages. If the task will skip some, such as those in flight, it plans another page, until the
// task has enough to move or has skipped more than maxSkipped. Each page is larger by the number skipped so far, up to maxStep.
func (p *Prefetch) taskPage(q *queue, t *task, from uint64, moves, skipped, maxSkipped int) {
	left := min(moves+skipped, maxStep)
	p.walk(q, from, 2*maxStepBytes, func(s *stored, _ int) bool {
		left--
		return left >= 0 && s.ordinal < t.end
	}, func(page []stored) {
		for i := range page {
			if p.isSkipped(q, &page[i]) {
				skipped++
			} else {
				moves--
			}
		}
		if moves > 0 && skipped <= maxSkipped {
			p.taskPage(q, t, page[len(page)-1].ordinal+1, moves, skipped, maxSkipped)
		}
	})
}

// isSkipped predicts that canBeMoved will be false for a message, once the task has moved the messages before it.
func (p *Prefetch) isSkipped(q *queue, s *stored) bool {
	if q.isFIFO {
		return !p.m.group(q, s.group).isOpen() || s.enqueued+wire.Time(q.delay)*second > p.now
	}
	return q.inFlight.find(s.ordinal) != nil || s.due > p.now
}

package queue

import (
	"cmp"
	"math"

	"sqsd/node/disk"
	"sqsd/wire"
)

// timers adds the messages that expiry, long delays and move tasks will read when the entry begins.
func (p *Prefetch) timers() {
	m := p.m
	due := m.timers.prefix(m.timers.len(), func(q *queue) bool { return q.due <= p.now })
	left := p.budget
	step := p.stepSize()
	forDelays := left + step // with the step of a queue that falls behind

	for _, q := range due {
		p.taskSteps(q)
		if !q.behind {
			// A queue that falls behind takes its second step at once. One that keeps up takes a step for each instant, until the budget ends.
			limit := max(2*min(left, maxStep), p.budget/len(due))
			left = max(0, left-p.dueExpiry(q, limit))
			forDelays -= p.longDelays(q, forDelays, forDelays)
		}
	}

	if len(m.behind) > 0 && m.nextStep() <= p.now {
		q := m.nextBehind(p.now)
		p.dueExpiry(q, step)
		p.longDelays(q, step, step)
		p.reappliedDelay(q, q.delayTo, wire.Time(q.delay)*second)
	}
}

func (p *Prefetch) stepSize() int { return min(p.budget, maxStep) }

// longDelays adds the scheduled messages that one more call of endSomeDelays reads, and estimates its cost from their mean size. If they
// turn out to be smaller, a further round adds those that the rest of the budget covers.
func (p *Prefetch) longDelays(q *queue, limit, budget int) (cost int) {
	if q.scheduled.messages == 0 || q.nextEndOfDelay() > p.now {
		return 0
	}

	covered := p.delays[q]
	n := 0
	var costs []*int // of the scheduled messages
	estimate := enterCost(q.scheduled.bytes / q.scheduled.messages)
	q.delayed.ascend(p.m, q.keyspace, func(w *delayed) bool {
		switch {
		case n < covered:
		case n-covered >= limit || cost >= budget || w.from > p.now:
			return false
		case wire.IsScheduled(w.ordinal):
			costs = append(costs, p.scheduled(q, w.ordinal))
			cost += estimate
		default:
			cost++
		}
		n++
		return true
	})

	if p.delays == nil {
		p.delays = map[*queue]int{}
	}
	p.delays[q] = n

	p.then = append(p.then, func() {
		actual := cost
		for _, c := range costs {
			actual += *c - estimate
		}
		if actual < cost {
			p.longDelays(q, limit-(n-covered), budget-actual)
		}
	})
	return cost
}

// scheduled adds the record of a scheduled message. The result is its cost, once the round has completed.
func (p *Prefetch) scheduled(q *queue, ordinal uint64) *int {
	key := numberKey(nil, q.keyspace, classMessage, ordinal)
	cost := new(int)
	p.reads = append(p.reads, q.attributed(func(r disk.Reader) error {
		record, err := getIfExists(r, key)
		*cost = enterCost(uint64(len(record)))
		return err
	}))
	return cost
}

// dueExpiry adds a step of expiry if one may be due, and returns how many messages it may remove.
func (p *Prefetch) dueExpiry(q *queue, limit int) int {
	if q.firstExpiry(&p.m.reprieve) > p.now {
		return 0
	}
	p.expiry(q, p.now-q.retention, limit)
	return min(limit, q.entered())
}

// expiry adds up to limit messages that were sent by some time.
func (p *Prefetch) expiry(q *queue, sentBy wire.Time, limit int) {
	_, mean, _ := p.m.MessageSizes(q.id)
	left := min(limit, 2*maxStep, maxStepBytes/max(1, mean)+1)
	q.ages.ascend(p.m, q.keyspace, func(a *age) bool {
		if left == 0 || a.sent > sentBy {
			return false
		}
		p.message(q, a.ordinal)
		left--
		return true
	})

	removed := 0
	grouped := 0
	steps := max(1, limit/p.stepSize())
	var latest instant
	p.walk(q, q.oldest.first, (steps+1)*maxStepBytes, func(s *stored, size int) bool {
		hasBudget := removed < limit && grouped < steps*maxStepGrouped
		if !hasBudget || s.sent > sentBy || !latest.add(&s.header, size) {
			return false
		}
		removed++
		if s.group != "" {
			grouped++
		}
		return true
	}, nil)
}

// walk adds the records and then the groups for work that takes messages in send order. reaches selects those messages, off the event
// loop. If there are any, next may plan a further round from them.
func (p *Prefetch) walk(q *queue, from uint64, maxBytes int, reaches func(s *stored, size int) bool, next func(reached []stored)) {
	if q.entered() == 0 || q.recency.has(from, p.now) {
		return
	}

	var reached []stored
	messages := q.messagesFrom(from)
	page := p.m.config.PageKeys
	p.reads = append(p.reads, q.attributed(func(r disk.Reader) error {
		read, bytes := 0, 0
		return messages.scan(r, from, func(ordinal uint64, record []byte) bool {
			if s := (stored{ordinal, peekHeader(record)}); reaches(&s, len(record)) {
				reached = append(reached, s)
			}
			read++
			bytes += len(record)
			excess := min(3*len(reached)+2, page) // a step reads pages that grow fourfold
			return read < len(reached)+excess && bytes < maxBytes
		})
	}))

	p.then = append(p.then, func() {
		for _, s := range reached {
			if s.group != "" && p.now >= q.indexCachedUntil {
				p.group(q, s.group, s.ordinal, 1)
			}
		}
		if next != nil && len(reached) > 0 {
			p.then = append(p.then, func() { next(reached) })
		}
	})
}

// reappliedDelay adds what reapplyDelay reads in its step for the messages before an ordinal.
func (p *Prefetch) reappliedDelay(q *queue, to uint64, delay wire.Time) {
	first := q.oldest.first
	since := p.now - delay
	if !q.isFIFO || delay == 0 || first >= to || q.recency.has(first, p.now) {
		return
	}

	messages := q.messagesFrom(first)
	within := to
	p.reads = append(p.reads, q.attributed(func(r disk.Reader) (err error) {
		within = searchFrom(first, to, func(ordinal uint64) bool {
			isAfter := true
			err = cmp.Or(err, messages.scan(r, ordinal, func(_ uint64, record []byte) bool {
				isAfter = peekHeader(record).enqueued > since
				return false
			}))
			return isAfter
		})
		return err
	}))

	p.then = append(p.then, func() {
		isInStep := func(s *stored, _ int) bool { return s.ordinal < to }
		p.walk(q, max(within, to-min(to, maxStep)), math.MaxInt, isInStep, func(reached []stored) {
			for _, s := range reached {
				p.group(q, s.group, 0, 1) // the walk has assumed that the message is the first of its group
				p.reads = append(p.reads, q.attributed(cacheKey(elementKey(nil, q.keyspace, &state{ordinal: s.ordinal, group: s.group}))))
			}
		})
	})
}

// instant counts the messages that were sent at one time. More than a step of them put their queue behind, after which the entry gives it
// only one more step.
type instant struct {
	sent wire.Time
	work expiryBudget
}

// add counts the next message, and reports whether the entry reaches it.
func (b *instant) add(h *header, size int) bool {
	if h.sent != b.sent && b.work.cost() <= maxStep {
		*b = instant{sent: h.sent}
	}
	b.work.spend(h.group, size)
	return b.work.cost() <= 2*maxStep
}

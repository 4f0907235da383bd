package queue

import (
	"cmp"
	"math"

	"sqsd/node/disk"
	"sqsd/node/queue/internal/keys"
	"sqsd/node/queue/internal/set"
	"sqsd/wire"
)

// timers prefetches the messages that expiry, long delays and move tasks will read when the entry begins.
// It mirrors the budgets of machine_step.go.
func (p *Prefetch) timers() {
	m := p.m
	due := m.timers.Prefix(m.timers.Len(), func(q *queue) bool { return q.due <= p.now })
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

// longDelays prefetches the scheduled messages that a call of endSomeDelays(q, limit, budget) will read, after those that earlier calls
// have covered. It returns the cost, estimated from their mean size. If they turn out to be smaller, a later read round spends the rest of
// the budget.
func (p *Prefetch) longDelays(q *queue, limit, budget int) (cost int) {
	if q.scheduled.messages == 0 || q.nextEndOfDelay() > p.now {
		return 0
	}

	covered := p.delays[q]
	n := 0
	var costs []*int // of the scheduled messages
	estimate := enterCost(q.scheduled.bytes / q.scheduled.messages)
	q.delayed.Ascend(p.m.sets(), q.keyspace, func(w *delayed) bool {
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

// scheduled prefetches the record of a scheduled message. The result points to its enterCost, which is set when the read round completes.
func (p *Prefetch) scheduled(q *queue, ordinal uint64) *int {
	key := keys.Numbered(nil, q.keyspace, keys.Message, ordinal)
	cost := new(int)
	p.reads = append(p.reads, q.attributed(func(r disk.Reader) error {
		record, err := getIfExists(r, key)
		*cost = enterCost(uint64(len(record)))
		return err
	}))
	return cost
}

// dueExpiry prefetches up to limit expired messages if expiry may be due, and returns how many the entry may remove.
func (p *Prefetch) dueExpiry(q *queue, limit int) int {
	if q.firstExpiry(&p.m.deferral) > p.now {
		return 0
	}
	p.expiry(q, p.now-q.retention, limit)
	return min(limit, q.entered())
}

// expiry prefetches the messages that were sent at or before sentBy, up to limit each from queue.ages and in ordinal order.
func (p *Prefetch) expiry(q *queue, sentBy wire.Time, limit int) {
	_, mean, _ := p.m.MessageSizes(q.id)
	left := min(limit, 2*maxStep, maxStepBytes/max(1, mean)+1)
	q.ages.Ascend(p.m.sets(), q.keyspace, func(a *age) bool {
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
	p.walk(q, q.oldest.ordinal, (steps+1)*maxStepBytes, func(s *stored, size int) bool {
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

// walk prefetches for work that takes messages in send order: their records in one read round, and their groups in the next. reaches
// reports whether the work gets to a message, and runs off the event loop. If it gets to any, next may plan a further round from them.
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

// reappliedDelay prefetches what the next step of reapplyDelay reads, if its cursor is at the ordinal to.
func (p *Prefetch) reappliedDelay(q *queue, to uint64, delay wire.Time) {
	first := q.oldest.ordinal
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
				p.reads = append(p.reads, q.attributed(cacheKey(set.Key(nil, q.keyspace, &state{ordinal: s.ordinal, group: s.group}))))
			}
		})
	})
}

// instant measures the expiry of messages that share a send time, and so fall due together. If they cost more than one step, their queue
// falls behind and gets only one more step in this entry. The entry therefore reaches at most two steps of messages from that time on.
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

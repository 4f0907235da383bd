package invariants

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/model/spec"
	"sqsd/wire"
)

// checkFanOut checks G13: each queue that was subscribed throughout a Publish gets one copy, in publishing order, and no other queue gets
// any. Copies are told apart by queue and body. Where redrive policies and move tasks make that ambiguous, it checks only that a copy is
// in a queue that it can have reached.
func checkFanOut(s *index) {
	s.overflow = overflowOf(s.h)
	for _, p := range s.publishes {
		s.report(cmp.Or(s.extraCopy(p), s.missingCopy(p)), p.publish.ID)
	}
	for _, b := range s.subscribers {
		s.report(s.copiesOutOfOrder(b))
	}
}

func (p *published) matches(f wire.Filter) bool {
	return memoize(p.matched, f, func() bool { return spec.Matches(f, p.content) })
}

// memoize evaluates a policy once for each key, because every evaluation parses JSON.
func memoize[K comparable](results map[K]bool, key K, evaluate func() bool) bool {
	if _, ok := results[key]; !ok {
		results[key] = evaluate()
	}
	return results[key]
}

// accepts reports whether some, and whether all, of the filters that the subscription may have had by the given time accept a message.
func (b *subscriber) accepts(p *published, by int64) (some, all bool) {
	all = true
	for _, policy := range b.values(wire.AttrFilterPolicy, by) {
		for _, scope := range b.values(wire.AttrFilterPolicyScope, by) {
			matches := p.matches(wire.Filter{Policy: policy, OnBody: scope != ""})
			some = some || matches
			all = all && matches
		}
	}
	return some, all
}

// allows reports whether some, and whether all, of the policies that a queue may have had allow a topic.
func (s *index) allows(queue, topic string) (some, all bool) {
	q := s.byQueue[queue]
	if q == nil || len(q.creates) == 0 || s.h.RecoveredAt != 0 { // an import may have created it
		return true, !s.h.Config.EnforcesPolicies
	}

	all = true
	for _, policy := range q.policies {
		allows := memoize(q.allows, [2]string{policy, topic}, func() bool { return spec.AllowsTopic(&s.h.Config, policy, queue, topic) })
		some = some || allows
		all = all && allows
		if some && !all {
			break
		}
	}
	return some, all
}

// ways returns the number of subscriptions that may have delivered a copy of a message to a queue.
func (s *index) ways(p *published, queue string) (n int) {
	if some, _ := s.allows(queue, p.topic); !some {
		return 0
	}

	by := p.publish.End()
	if p.times() > 1 {
		by = model.Never
	}

	for _, b := range s.subscribers {
		if b.topic == p.topic && (b.queue == queue || b.mayDeadLetter(queue)) {
			if some, _ := b.accepts(p, by); some {
				n++
			}
		}
	}
	return n
}

func (p *published) copiesIn(queue string) []*seenMessage {
	return lists.Filter(p.copies, func(m *seenMessage) bool { return m.queue == queue })
}

func (s *index) extraCopy(p *published) *model.Violation {
	for _, m := range p.copies {
		if slices.ContainsFunc(s.queues, func(q *queueIndex) bool { return s.mayMove(q.name, m.queue, true) && s.ways(p, q.name) > 0 }) {
			continue
		}
		n := len(p.copiesIn(m.queue))
		most := s.ways(p, m.queue) * p.times()
		switch {
		case most == 0:
			return m.violated(model.FanOut, "delivered from topic %s, but no subscription accepted it, or the queue denies it", p.topic)
		case n > most:
			return m.violated(model.FanOut, "the queue got %d copies of %.40q from topic %s, want at most %d", n, p.content.MessageBody, p.topic,
				most)
		}
	}
	return nil
}

func (s *index) missingCopy(p *published) *model.Violation {
	if s.h.DrainedAt == 0 || p.publish.End() >= s.h.DrainedAt || s.mayBeDuplicate(p) || (p.entry.EnvelopeOnly && s.overflow.mayDrop) {
		return nil
	}

	for _, b := range s.subscribers {
		if b.topic != p.topic || len(p.copiesIn(b.queue)) > 0 || !existsFor(b.subscribes, b.removals, &p.publish) || !s.isLost(p, b) {
			continue
		}
		if _, all := b.accepts(p, p.publish.Return); all {
			return violated(model.FanOut, b.queue, p.ids[0], "lost: topic %s acknowledged %.40q at %v, but the subscribed queue never delivered it",
				p.topic, p.content.MessageBody, model.TrueTime(p.publish.Return))
		}
	}
	return nil
}

// mayBeDuplicate reports whether a FIFO topic may have deduplicated a message against another with the same deduplication ID.
func (s *index) mayBeDuplicate(p *published) bool {
	id := p.content.MessageDeduplicationID
	return id != "" && slices.ContainsFunc(s.publishes, func(other *published) bool {
		return other != p && other.content.MessageDeduplicationID == id
	})
}

// isLost reports whether a subscription's queue or dead-letter queue certainly accepted a copy, and no queue that the copy can have
// reached from there has delivered it or may have discarded it.
func (s *index) isLost(p *published, b *subscriber) bool {
	first := []string{b.queue}

	isAccepted := s.acceptsCopy(b.queue, p)
	mayReject := func(queue string) bool { return !s.acceptsCopy(queue, p) }
	mayLackDeadLetterQueue := slices.Contains(b.values(wire.AttrRedrivePolicy, model.Never), "")
	if !isAccepted && (mayLackDeadLetterQueue || slices.ContainsFunc(b.deadLetterQueues, mayReject)) {
		return false
	}
	if !isAccepted || len(s.overflow.refused) > 0 {
		first = append(first, b.deadLetterQueues...)
	}

	return !slices.ContainsFunc(s.queues, func(q *queueIndex) bool {
		leadsHere := func(from string) bool { return s.reaches(from, q.name) }
		mayExpire := p.publish.Call+q.retention.least-s.h.Tolerance <= s.h.DrainedAt
		mayBeRemoved := q.mayForget(p.publish.Call, model.Never) || q.mayDiscard(p.content.MessageBody)
		return (len(p.copiesIn(q.name)) > 0 || mayExpire || mayBeRemoved) && slices.ContainsFunc(first, leadsHere)
	})
}

// overflow is what the log shows of the copies that exceeded a limit.
type overflow struct {
	mayDrop bool           // copies were made or delivered in a format that drops them, or there is no log
	refused map[idKey]bool // by subscribed queue and published ID
}

func overflowOf(h *model.History) overflow {
	o := overflow{mayDrop: len(h.Commits) == 0, refused: map[idKey]bool{}}
	for _, c := range h.Commits {
		accept, _ := c.Request.(*model.Accept)
		_, isPublish := c.Request.(*wire.PublishRequest)
		carriesCopies := accept != nil && accept.Copies
		if (isPublish || carriesCopies) && spec.MayDropCopies(c.Format) {
			o.mayDrop = true
		}
		if got, ok := c.Response.(*model.Outcomes); ok && carriesCopies && slices.Contains(got.Causes, model.QueueFull) {
			for _, t := range accept.Transfers {
				o.refused[idKey{t.Target, t.MessageID}] = o.refused[idKey{t.Target, t.MessageID}] || t.Refused
			}
		}
	}
	return o
}

// mayHaveReturned reports whether a queue's copy may be overflow that came back from a dead-letter queue, and so lost its place.
func (s *index) mayHaveReturned(p *published, b *subscriber) bool {
	wasRefused := func(id string) bool { return s.overflow.refused[idKey{b.queue, id}] }
	return len(b.deadLetterQueues) > 0 && len(s.overflow.refused) > 0 && (len(p.ids) == 0 || slices.ContainsFunc(p.ids, wasRefused))
}

// acceptsCopy reports whether a queue had no reason to drop a copy, unless it was deleted after the Publish.
func (s *index) acceptsCopy(queue string, p *published) bool {
	q := s.byQueue[queue]
	mayExceedLimit := s.h.Config.MaxQueueBytes > 0 || wire.MessageSize(p.content) > wire.MinMaximumMessageSize
	if q == nil || !q.existsFor(&p.publish) || (mayExceedLimit && s.overflow.mayDrop) {
		return false
	}

	_, all := s.allows(queue, p.topic)
	return all
}

// copiesOutOfOrder checks that a queue first delivers the copies in each message group in publishing order.
func (s *index) copiesOutOfOrder(b *subscriber) *model.Violation {
	q := s.byQueue[b.queue]
	if q == nil || s.isTarget(q.name) || q.delay.least != q.delay.most {
		return nil
	}

	var copies []*seenMessage
	for _, p := range s.publishes {
		if in := p.copiesIn(q.name); p.topic == b.topic && len(in) == 1 && p.times() == 1 && in[0].receipts[0].count == 1 && s.isDirect(p, b) {
			copies = append(copies, in[0])
		}
	}

	// The first copy to overtake another one sets the tightest deadline.
	slices.SortStableFunc(copies, func(a, b *seenMessage) int { return cmp.Compare(a.receipts[0].op.Return, b.receipts[0].op.Return) })

	var overtaken []anomaly
	for _, earlier := range copies {
		if s.mayHaveReturned(earlier.copyOf, b) {
			continue
		}
		for _, later := range copies {
			if earlier.group() == later.group() && earlier.copyOf.precedes(later.copyOf) && later.receipts[0].precedes(earlier.receipts[0]) {
				v := violated(model.FanOut, q.name, later.id, "delivered before message %s, which was published to topic %s earlier", earlier.id,
					b.topic).By(earlier.send.ID, later.send.ID, later.receipts[0].op.ID)
				if wire.IsFIFO(q.name) {
					return v // a message in flight blocks its group
				}
				if s.mayBeInRejectedMove(earlier, later.receipts[0].op) {
					continue
				}
				overtaken = append(overtaken, anomaly{model.Span{From: earlier.send.Call, To: later.receipts[0].op.Return}, v})
				break
			}
		}
	}

	return q.unexplained(overtaken)
}

// mayBeInRejectedMove reports whether a move task may have had a copy in transfer during a receive, to a missing queue that returned it.
// A task moves only messages that precede its start, and needs a destination for those that are not dead letters.
func (s *index) mayBeInRejectedMove(m *seenMessage, receive *model.Operation) bool {
	return slices.ContainsFunc(s.h.Operations, func(o model.Operation) bool {
		task, ok := o.Request.(*wire.StartMessageMoveTaskRequest)
		if !ok || task.Source != m.queue || task.Destination == "" || outcomeOf(&o) == Rejected {
			return false
		}

		to := s.byQueue[task.Destination]
		untilReturned := &model.Operation{Call: o.Call, Return: m.receipts[0].op.Return}
		return m.send.Call <= o.End() && o.Call <= receive.Return && (to == nil || !to.existsFor(untilReturned))
	})
}

// isDirect reports whether a queue's copy of a message cannot be a dead letter of any subscription.
func (s *index) isDirect(p *published, b *subscriber) bool {
	return !slices.ContainsFunc(s.subscribers, func(other *subscriber) bool { return other.topic == p.topic && other.mayDeadLetter(b.queue) })
}

// precedes reports whether a message was certainly published before another one.
func (p *published) precedes(other *published) bool {
	return p.publish.End() < other.publish.Call || (p.publish.ID == other.publish.ID && p.order < other.order)
}

// precedes reports whether a receipt certainly preceded a receipt of another message.
func (r *receipt) precedes(other *receipt) bool {
	if r.op != other.op {
		return r.op.Return < other.op.Call
	}

	got := r.op.Response.(*wire.ReceiveMessageResponse).Messages
	place := func(r *receipt) int {
		return slices.IndexFunc(got, func(m wire.Message) bool { return m.MessageID == r.message.MessageID })
	}
	return place(r) < place(other)
}

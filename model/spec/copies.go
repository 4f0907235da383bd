package spec

import (
	"cmp"
	"maps"
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/wire"
)

// topicCopy is a published message in transit to one queue. It visits each shard that has held the queue, starting at the entry shard.
type topicCopy struct {
	*publication
	serial                 int // in publishing order
	queue, deadLetterQueue string
	subscriptionID         string // empty for a raw delivery
	refusedBy              string // the subscribed queue, if the copy is a dead letter that can be redriven
	isOverflow             bool   // it is a dead letter because of a size limit, and refusedBy takes it back if need be
}

// copyOutbox holds the copies from one shard's topics to a target shard, which may be the same shard.
type copyOutbox struct {
	copies []*topicCopy // by number
	handover
}

func (s *Spec) copiesTo(shard uint32) *copyOutbox {
	if s.copyOutboxes[shard] == nil {
		s.copyOutboxes[shard] = &copyOutbox{handover: handover{route: route{s.shard, shard, true}, base: s.base}}
	}
	return s.copyOutboxes[shard]
}

func (s *Spec) sendCopy(c topicCopy) {
	h := s.copiesTo(s.entryShard(c.queue))
	h.copies = append(h.copies, &c)
	s.holdIfBehind(&h.handover)
}

// redirected returns a refused copy with the queue that it tries next, or "".
func (c topicCopy) redirected() topicCopy {
	if c.isOverflow {
		c.queue, c.refusedBy = c.refusedBy, ""
	} else {
		c.queue, c.refusedBy = c.deadLetterQueue, c.queue
	}
	c.deadLetterQueue = ""
	c.isOverflow = false
	return c
}

func (s *Spec) forwardCopy(c topicCopy, from uint32) {
	h := s.copiesTo(s.config.Sharding.Next(c.queue, from))
	h.copies = slices.Insert(h.copies, len(h.copies)-h.held, &c)
}

// acceptCopies checks that a command carries exactly the next copies, and delivers each to its queue.
func (s *Spec) acceptCopies(req *model.Accept, a reply) *model.Violation {
	h := s.shards.sender(req.From, req.First).copiesTo(s.shard)
	unseen, v := s.unseenTransfers(&h.handover, req)
	if v != nil {
		return v
	}

	for _, got := range unseen {
		number := s.arrived(&h.handover)
		c := h.copies[number]
		if got.Source != c.topic || got.Target != c.queue || got.MessageID != c.MessageID {
			return violated(model.FanOut, got.Target, got.MessageID,
				"arrived from topic %s on %v, where message %s of topic %s for queue %s is next",
				got.Source, model.Shard(s.shard), c.MessageID, c.topic, c.queue)
		}

		if s.isFrozen(c.queue) {
			break // the copy waits for the cutover
		}
		if s.isRedirected(c.queue) {
			s.decide(&h.handover, forwarded)
			continue
		}

		why := s.refusal(req, c, h.copies[inEpoch(req.First):number], got.Refused)
		if v := s.checkRefusal(c, h.base+uint64(number), why, a); v != nil {
			return v
		}
		s.decide(&h.handover, outcome(why))
		if why == "" {
			s.storeCopy(c)
			s.countLate(req, c)
		}
	}

	return s.checkOutcomes(&h.handover, req, a, model.FanOut)
}

// unexpectedCopy explains why a command's copies can never be accepted.
func (s *Spec) unexpectedCopy(req *model.Accept) *model.Violation {
	copies := s.shards.sender(req.From, req.First).copiesTo(s.shard).copies
	for _, got := range req.Transfers {
		same := func(c *topicCopy) bool { return c.queue == got.Target && c.MessageID == got.MessageID }
		switch {
		case slices.ContainsFunc(copies, same):
		case slices.ContainsFunc(s.shards.Spec(req.From).copiesTo(s.shard).copies, same):
			return violated(model.FanOut, got.Target, got.MessageID,
				"a copy that topic %s made after the recovery of shard %d arrived with a number from before it", got.Source, req.From)
		default:
			return violated(model.FanOut, got.Target, got.MessageID,
				"a copy arrived from topic %s on %v, but the subscriptions and filters call for none there", got.Source, model.Shard(s.shard))
		}
	}

	var last model.Transfer
	if n := len(req.Transfers); n > 0 {
		last = req.Transfers[n-1]
	}
	return violated(model.FanOut, last.Target, last.MessageID, "arrived as copy %d from shard %d, out of turn: its topics made %d copies",
		inEpoch(req.First)+len(req.Transfers), req.From, len(copies))
}

// contentIn returns the message as a queue stores it, and its deduplication ID there.
func (c *topicCopy) contentIn(queue string) (content wire.NewMessage, dedupID string) {
	content = *c.content
	dedupID = c.dedupID
	if n := c.Notification; c.subscriptionID != "" {
		n.SubscriptionID = c.subscriptionID
		content.MessageSystemAttributes = wire.WithNotification(content.MessageSystemAttributes, n.Encode())
	}
	if wire.IsFIFO(c.topic) && !wire.IsFIFO(queue) {
		content.MessageGroupID, dedupID = "", ""
	}
	return content, dedupID
}

// storeCopy adds a copy to its queue as a new message. A FIFO queue does not deduplicate it.
func (s *Spec) storeCopy(c *topicCopy) {
	q := s.queue(c.queue)
	content, dedupID := c.contentIn(q.name)
	m := &message{
		queue: q, id: s.unseenID(), content: &content, dedupID: dedupID, sender: s.config.Account, sentAt: s.now, visibleAt: s.now, fate: stored,
	}
	if q.fifo == nil {
		m.visibleAt += q.seconds(wire.AttrDelaySeconds)
	} else {
		m.sequenceFloor = q.fifo.last
	}
	if c.refusedBy != "" {
		m.source = s.arn(c.refusedBy)
	}

	q.countSend(c.content)
	s.append(m)
}

// settleCopies forwards each unaccepted copy to its queue's next shard, sends it to its dead-letter queue, or drops it.
func (s *Spec) settleCopies(req *model.Settle) *model.Violation {
	h := s.copiesTo(req.To)
	first := inEpoch(req.First)
	end := first + len(req.Accepted)

	want := lists.Map(h.outcomes[first:end], func(o outcome) bool { return o == taken })
	if first > h.settled || !slices.Equal(req.Accepted, want) {
		return violated(model.FanOut, "", "",
			"the copies for %v were settled from number %d as %v, but %d were settled and the outcomes are %v",
			model.Shard(req.To), first, req.Accepted, h.settled, want)
	}

	for ; h.settled < end; h.settled++ {
		switch c := *h.copies[h.settled]; {
		case h.outcomes[h.settled] == taken:
			s.countAccepted(&c)
		case h.outcomes[h.settled] == forwarded:
			s.forwardCopy(c, req.To)
		default:
			s.refuse(c, model.Cause(h.outcomes[h.settled]))
		}
	}

	if len(req.Accepted) > 0 {
		s.resumeTasks()
	}
	return nil
}

// unsettledCopy reports a copy that has not been settled.
func (s *Spec) unsettledCopy() *model.Violation {
	for _, to := range slices.Sorted(maps.Keys(s.copyOutboxes)) {
		if h := s.copyOutboxes[to]; h.settled < len(h.copies) {
			c := h.copies[h.settled]
			return violated(model.FanOut, c.queue, c.MessageID, "published to topic %s at %d, and never delivered", c.topic, c.Published)
		}
	}
	return nil
}

// pendingCopies returns the copies that a backup lists although they have not arrived, in publishing order. A copy that its queue has
// rejected, or whose queue is not in the backup, belongs to the queue that it would try next.
// Overflow stays if no dead-letter queue takes it.
func (s *Spec) pendingCopies(a *model.Backup) (all []topicCopy) {
	takes := func(name, topic string) bool { // a partial backup keeps the copies for a queue that may be in a missing shard
		if i := slices.IndexFunc(a.Queues, func(q model.BackupQueue) bool { return q.Name == name }); i >= 0 {
			return !a.IsOnline || AllowsTopic(&s.config, valueOf(a.Queues[i].Attributes, wire.AttrPolicy), name, topic)
		}
		return slices.ContainsFunc(a.Missing, func(shard uint32) bool { return s.mayHold(shard, name) })
	}

	for to, h := range s.copyOutboxes { // order: sorted below
		for number := h.settled; number < len(h.copies); number++ {
			c := *h.copies[number]
			hasOutcome := number < s.shards.Spec(to).arrived(&h.handover) && !slices.Contains(a.Missing, to)
			got := forwarded
			if hasOutcome {
				got = h.outcomes[number]
			}
			if got == taken {
				continue
			}

			isRefused := got != forwarded || !takes(c.queue, c.topic)
			isKept := got == outcome(model.QueueFull) && !c.isOverflow && !takes(c.deadLetterQueue, c.topic)
			if isRefused && !isKept {
				c = c.redirected()
			}
			if takes(c.queue, c.topic) {
				all = append(all, c)
			}
		}
	}

	slices.SortFunc(all, func(a, b topicCopy) int { return cmp.Compare(a.serial, b.serial) })
	return all
}

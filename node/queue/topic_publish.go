package queue

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"sqsd/node/codec"
	"sqsd/wire"
)

// publish appends a copy to an outbox for each message and each subscription that accepts it (topic_copy.go).
//
// The machine cannot evaluate filters, because messages may be encrypted. The request lists the filters that reject each message, and has
// no effect unless those were the topic's current filters.
//
// Result.Copies has the outbox positions that cover the copies. The leader delays the response until those have arrived, unless
// their outbox is stalled.
func (m *Machine) publish(t *queue, req *wire.PublishRequest) Result {
	if err := t.validatePublish(req); err != nil {
		return rejected(err)
	}
	if t.filterDigest(m.format) != req.Filters {
		return Result{Response: t.filters(m.format)}
	}

	version, _ := t.attributes.Get(wire.AttrSignatureVersion)
	resp := &wire.PublishResponse{}
	shards := []uint32{}

	for i := range req.Entries {
		e := &req.Entries[i]
		r := message{
			header:     header{group: strings.Clone(e.MessageGroupID), enqueued: m.now, sent: m.now, due: m.now},
			attributes: e.MessageAttributes, system: e.MessageSystemAttributes, body: e.MessageBody,
		}
		n := wire.Notification{TopicARN: cmp.Or(req.TopicARN, m.topicARN(t)), Published: m.now}
		isNew := true

		if t.isFIFO {
			n.SequenceNumber, isNew = m.publishOnce(t, &r, e, keyOfEntry(i))
		} else {
			r.id = m.newMessageID(keyOfEntry(i))
			n.SignatureVersion = cmp.Or(version, "1")
			m.rememberID(req.Attempt, r.id)
		}

		m.emitAcknowledged(t, &r) // only reports an event to Config.OnEvent
		n.MessageID = r.id.String()
		if isNew {
			shards = m.fanOut(t, m.recipients(t, e, r.id), &r, n, shards)
		}
		resp.Messages = append(resp.Messages, wire.SendMessageResponse{MessageID: n.MessageID, SequenceNumber: n.SequenceNumber})
	}

	m.remember(t, req) // with rememberID, lets the leader recognize an SDK's retry on a standard topic (dedup_sdk_retry.go)
	result := Result{Response: resp}
	for _, shard := range shards {
		result.Copies = append(result.Copies, m.endOf(shard|copyLane))
	}
	return result
}

func (t *queue) validatePublish(req *wire.PublishRequest) *wire.Error {
	for i := range req.Entries {
		if t.checkDedupID(&req.Entries[i].NewMessage) != nil {
			return wire.Invalid("MessageDeduplicationId",
				"The topic should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly")
		}
	}
	return req.CheckSize(t.maximumSize)
}

// filterDigest identifies the topic's filters and their order. It needs no version counter, which a recreated topic would reuse.
func (t *queue) filterDigest(format codec.Format) (sum uint64) {
	for _, s := range t.subscriptions {
		sum += s.filterDigest
	}
	if format >= codec.FormatSelectedFilterRules {
		return -sum // invalidates what nodes have evaluated by the rules of an older format
	}
	return sum
}

func (t *queue) filters(format codec.Format) *wire.FiltersResponse {
	resp := &wire.FiltersResponse{Digest: t.filterDigest(format)}
	for _, s := range t.subscriptions {
		if s.filter.Policy != "" {
			resp.Filters = append(resp.Filters, s.filter)
			resp.SelectRules = format >= codec.FormatSelectedFilterRules
		}
	}
	return resp
}

// publishOnce assigns the ID and sequence number of a message to a FIFO topic. A duplicate gets those of its original.
func (m *Machine) publishOnce(t *queue, r *message, e *wire.PublishEntry, key idKey) (sequence string, isNew bool) {
	id, _ := wire.DeduplicationID(&e.NewMessage, true) // validatePublish has checked it
	r.dedup = strings.Clone(id)
	before := m.priorSends(t, r)
	if first, ok := before.original(m.now); ok {
		m.probe(ProbeDuplicatePublish)
		r.id = first.id
		return sequenceNumber(first.ordinal), false
	}

	r.id = m.newMessageID(key)
	ordinal := t.next
	t.next++
	m.rememberSend(t, r, ordinal, &before)
	return sequenceNumber(ordinal), true
}

// recipients returns the subscriptions that get a message, and counts the others.
func (m *Machine) recipients(t *queue, e *wire.PublishEntry, id messageID) []*subscription {
	counters := FanOut{Published: 1}
	recipients := make([]*subscription, 0, len(t.subscriptions))
	for i, why := range t.selection(e, m.format) {
		s := t.subscriptions[i]
		switch why {
		case NoCause:
			recipients = append(recipients, s)
			continue
		case Filtered:
			counters.Filtered++
		default:
			counters.Dropped++
		}
		m.countCopyAt(t, i, &Transfer{Source: t.resource().Name, Target: s.queue, record: message{id: id}}, why)
	}

	m.countFanOut(t, counters)
	return recipients
}

// selection yields the index of each subscription, and why it gets no copy of a message, or NoCause.
func (t *queue) selection(e *wire.PublishEntry, format codec.Format) iter.Seq2[int, Cause] {
	return func(yield func(int, Cause) bool) {
		filters := uint32(0)
		for i, s := range t.subscriptions {
			why := NoCause
			if s.dropsForAttributes(e, format) {
				why = TooManyAttributes
			}
			if s.filter.Policy != "" {
				if _, isExcluded := slices.BinarySearch(e.Excluded, filters); isExcluded {
					why = Filtered
				}
				filters++
			}
			if !yield(i, why) {
				return
			}
		}
	}
}

func (s *subscription) dropsForAttributes(e *wire.PublishEntry, format codec.Format) bool {
	return s.raw && e.EnvelopeOnly && format < codec.FormatRawAttributes
}

// Subscribers yields the queue and the dead-letter queue, if any, for each copy that a Publish would make now.
func (m *Machine) Subscribers(req *wire.PublishRequest) iter.Seq2[string, string] {
	return func(yield func(queueName, deadLetterQueue string) bool) {
		t, ok := m.topics.Get(req.Name)
		if !ok || t.filterDigest(m.format) != req.Filters {
			return
		}
		for e := range req.Entries {
			for i, why := range t.selection(&req.Entries[e], m.format) {
				if s := t.subscriptions[i]; why == NoCause && !yield(s.queue, s.deadLetterQueue) {
					return
				}
			}
		}
	}
}

// fanOut appends the copies of one message to the outboxes. It returns shards, extended by those that the copies depend on to arrive.
func (m *Machine) fanOut(t *queue, recipients []*subscription, r *message, n wire.Notification, shards []uint32) []uint32 {
	m.onOriginalRoutes(t, recipients, r)
	slices.SortStableFunc(recipients, func(a, b *subscription) int { return cmp.Compare(a.shard, b.shard) })

	last := -1 // index of the last recipient on the current shard
	for i, s := range recipients {
		if i > last {
			for last = i; last+1 < len(recipients) && recipients[last+1].shard == s.shard; last++ {
			}
			if !slices.Contains(shards, s.shard) {
				shards = append(shards, s.shard)
			}
			if via, found := m.findDetour(s.queue, s.shard|copyLane); found && !slices.Contains(shards, via) {
				shards = append(shards, via)
			}
		}

		o := outboxEntry{serial: m.outboxes.transfers, Transfer: Transfer{
			Source: t.resource().Name, Target: s.queue, Reason: TopicCopy, record: message{id: r.id},
			copyFields: copyFields{fallback: s.deadLetterQueue, recordAhead: uint32(last - i)},
		}}
		if i == last {
			o.record = *r
		}
		n.SubscriptionID = s.id
		if !s.raw {
			o.notification = n.Encode()
		}

		m.outboxes.transfers++
		m.addTransfer(&o, s.shard|copyLane)
	}
	return shards
}

// copyBytes estimates the size of a copy without its message.
const copyBytes = 256

// FanOutBytes estimates how much a Publish writes in addition to its own size in the log. It is 0 for any other request.
func (m *Machine) FanOutBytes(req wire.Request, size int) int {
	publish, ok := req.(*wire.PublishRequest)
	if !ok {
		return 0
	}
	t, ok := m.topics.Get(publish.Name)
	if !ok {
		return 0
	}
	return len(publish.Entries)*len(t.subscriptions)*copyBytes + size*min(len(t.subscriptions), len(m.outboxes.boxes))
}

// Copies estimates the number and the total size of the copies that a Publish of the given size makes.
func (m *Machine) Copies(publish *wire.PublishRequest, size int) (copies, bytes int) {
	if t, ok := m.topics.Get(publish.Name); ok {
		for i := range publish.Entries {
			n := max(0, len(t.subscriptions)-len(publish.Entries[i].Excluded))
			copies += n
			bytes += n * (size/len(publish.Entries) + copyBytes)
		}
	}
	return copies, bytes
}

// Targets returns the queues that may store a topic's copies: those of its subscriptions, and their dead-letter queues.
func (m *Machine) Targets(topic string) iter.Seq[string] {
	return func(yield func(string) bool) {
		t, ok := m.topics.Get(topic)
		if !ok {
			return
		}
		for _, s := range t.subscriptions {
			if !yield(s.queue) {
				return
			}
			if s.deadLetterQueue != "" && !yield(s.deadLetterQueue) {
				return
			}
		}
	}
}

// FullOutbox reports whether a topic sends through an outbox that holds at least limit copies, and returns that outbox's shard.
func (m *Machine) FullOutbox(topic string, limit uint64) (shard uint32, found bool) {
	t, ok := m.topics.Get(topic)
	if !ok {
		return 0, false
	}

	for b := range m.Backlogs() {
		mayPass := func(name string) bool {
			return name != "" && b.Shard >= m.entryShard(name) && m.config.mayHold(b.Shard, name)
		}
		if b.Next-b.First >= limit && slices.ContainsFunc(t.subscriptions, func(s *subscription) bool {
			return mayPass(s.queue) || mayPass(s.deadLetterQueue)
		}) {
			return b.Shard, true
		}
	}
	return 0, false
}

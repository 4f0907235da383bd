package spec

import (
	"cmp"
	"slices"
	"strconv"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/wire"
)

// publication is a message that a topic has accepted.
type publication struct {
	wire.Notification
	topic   string
	content *wire.NewMessage
	dedupID string // empty for a standard topic
}

// publish makes a copy of each message for every subscription that accepts it at this instant. It evaluates the filters itself, and ignores
// the results that the command carries.
func (s *Spec) publish(t *topicState, req *wire.PublishRequest, a reply) *model.Violation {
	if err := t.rejects(req); err != nil {
		return a.wantResult(req, err)
	}
	if stale, isStale := a.response.(*wire.FiltersResponse); isStale {
		return t.checkFilters(req, stale)
	}

	got, v := accepted[wire.PublishResponse](a, model.Live, t.key(), req.Action())
	if v != nil {
		return v
	}
	if len(got.Messages) != len(req.Entries) {
		return violated(model.FanOut, t.key(), "", "%d of %d messages were acknowledged", len(got.Messages), len(req.Entries))
	}

	for i := range req.Entries {
		e := &req.Entries[i]
		p := &publication{topic: t.name, content: &e.NewMessage, Notification: wire.Notification{
			TopicARN: req.TopicARN, MessageID: got.Messages[i].MessageID, SequenceNumber: got.Messages[i].SequenceNumber, Published: s.now,
		}}
		if isNew, v := s.record(t, p); v != nil {
			return v
		} else if isNew {
			s.fanOut(t, p, e.EnvelopeOnly)
		}
	}
	return nil
}

func (t *topicState) rejects(req *wire.PublishRequest) *wire.Error {
	for i := range req.Entries {
		if wire.IsFIFO(t.name) && req.Entries[i].MessageDeduplicationID == "" && t.attribute(wire.AttrContentBasedDedup) == "" {
			return wire.Invalid("MessageDeduplicationId", "the topic needs one")
		}
	}
	limit, _ := strconv.Atoi(t.attribute(wire.AttrMaximumMessageSize))
	return req.CheckSize(cmp.Or(limit, wire.DefaultTopicMessageSize))
}

func (b *subscription) filter() wire.Filter {
	return wire.Filter{Policy: b.attribute(wire.AttrFilterPolicy), OnBody: b.attribute(wire.AttrFilterPolicyScope) != ""}
}

func (b *subscription) deadLetterQueue() string { return DeadLetterQueue(b.Attributes) }

func (t *topicState) filters() []wire.Filter {
	return lists.Filter(lists.Map(t.sorted(), (*subscription).filter), func(f wire.Filter) bool { return f.Policy != "" })
}

// checkFilters checks the response to a Publish that had no effect because its node had evaluated stale filters.
func (t *topicState) checkFilters(req *wire.PublishRequest, got *wire.FiltersResponse) *model.Violation {
	if want := t.filters(); !slices.Equal(got.Filters, want) || got.Digest == req.Filters {
		return violated(model.FanOut, t.key(), "", "a Publish was turned back with the filters %v, but the topic has %v", got.Filters, want)
	}
	return nil
}

// record checks the IDs of a message, and reports whether it is new or a duplicate in a FIFO topic.
func (s *Spec) record(t *topicState, p *publication) (isNew bool, v *model.Violation) {
	if wire.IsFIFO(t.name) {
		p.dedupID, _ = wire.DeduplicationID(p.content, true)
		keys := []dedupKey{{id: p.dedupID}, {true, p.content.MessageGroupID, p.dedupID}} // either may match after a change of scope
		for _, key := range keys {
			first := t.published[key]
			if first == nil || s.now >= first.Published+DedupWindow {
				continue
			}
			if first.MessageID == p.MessageID && first.SequenceNumber == p.SequenceNumber {
				return false, nil
			}
			v = violated(model.FanOut, t.key(), p.MessageID, "deduplication ID %q belongs to message %s, but its duplicate was published too",
				p.dedupID, first.MessageID)
		}

		if v == nil && (!IsSequenceNumber(p.SequenceNumber) || p.SequenceNumber <= t.lastSequence) {
			v = violated(model.FanOut, t.key(), p.MessageID, "sequence number %q does not follow %q", p.SequenceNumber, t.lastSequence)
		}

		if t.attribute(wire.AttrFIFOThroughputScope) == "MessageGroup" {
			keys = keys[1:]
		}
		t.published[keys[0]] = p
		t.lastSequence = p.SequenceNumber
	} else {
		p.SignatureVersion = cmp.Or(t.attribute(wire.AttrSignatureVersion), "1")
	}

	if v == nil && (p.MessageID == "" || s.publishedIDs[p.MessageID]) {
		v = violated(model.FanOut, t.key(), p.MessageID, "a new message was acknowledged with an ID that is empty or already in use")
	}
	s.publishedIDs[p.MessageID] = true
	return true, v
}

// fanOut sends a copy to each subscription whose filter matches. envelopeOnly means that the message has more attributes than a send
// may have.
func (s *Spec) fanOut(t *topicState, p *publication, envelopeOnly bool) {
	s.fanOutCounts.Published++
	for _, b := range t.sorted() {
		c := &topicCopy{publication: p, serial: s.serials, queue: QueueOf(b.endpoint), deadLetterQueue: b.deadLetterQueue()}
		isRaw := b.attribute(wire.AttrRawDelivery) != ""
		if !isRaw {
			c.subscriptionID = b.id
		}

		switch {
		case !Matches(b.filter(), p.content):
			s.fanOutCounts.Filtered++
			s.countsOf(c).Filtered++
		case isRaw && envelopeOnly && s.format < formatRawAttributes:
			s.refuse(*c, model.TooManyAttributes)
		default:
			s.serials++
			s.sendCopy(*c)
		}
	}
}

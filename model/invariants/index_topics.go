package invariants

import (
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/model/spec"
	"sqsd/wire"
)

// published is a published message, identified by its body, with the copies that clients received.
type published struct {
	topic   string
	content *wire.NewMessage
	entry   *wire.PublishEntry
	order   int // orders messages by their first request, then by their index in it
	// publish spans the requests with this body, from the first call to the first acknowledgment.
	publish model.Operation
	ids     []string // acknowledged message IDs
	unknown int      // number of requests of unknown outcome
	copies  []*seenMessage
	matched map[wire.Filter]bool
}

// times returns how many times the body may have been published.
func (p *published) times() int { return len(p.ids) + p.unknown }

// subscriber combines all subscriptions of one queue to one topic over the whole history. It omits rejected operations.
type subscriber struct {
	topic, queue string
	ids          []string
	subscribes   []*model.Operation
	changes      []*model.Operation
	removals     []*model.Operation // Unsubscribe and DeleteTopic

	deadLetterQueues []string
}

func (s *index) addPublish(o *model.Operation) {
	req, ok := o.Request.(*wire.PublishRequest)
	if !ok || outcomeOf(o) == Rejected {
		return
	}

	for i := range req.Entries {
		e := &req.Entries[i]
		p := s.published[e.MessageBody]
		if p == nil {
			p = &published{topic: req.Name, content: &e.NewMessage, entry: e, order: len(s.publishes), publish: *o, matched: map[wire.Filter]bool{}}
			s.published[e.MessageBody] = p
			s.publishes = append(s.publishes, p)
		}

		p.publish.Call = min(p.publish.Call, o.Call)
		p.publish.Return = min(p.publish.End(), o.End())
		p.publish.Unknown = p.publish.Unknown && o.Unknown
		if resp, ok := o.Response.(*wire.PublishResponse); !ok {
			p.unknown++
		} else if id := resp.Messages[i].MessageID; !slices.Contains(p.ids, id) {
			p.ids = append(p.ids, id)
		}
	}
}

func (s *index) addSubscribe(o *model.Operation) {
	req, ok := o.Request.(*wire.SubscribeRequest)
	if !ok || outcomeOf(o) == Rejected {
		return
	}

	queue := spec.QueueOf(req.Endpoint)
	b := lists.Find(s.subscribers, func(b *subscriber) bool { return b.topic == req.Name && b.queue == queue })
	if b == nil {
		b = &subscriber{topic: req.Name, queue: queue}
		s.subscribers = append(s.subscribers, b)
	}

	b.subscribes = append(b.subscribes, o)
	b.addChange(o, req.Attributes)
	if resp, ok := o.Response.(*wire.SubscribeResponse); ok {
		b.ids = append(b.ids, resp.ID)
	}
}

// addSubscriptionChange must be called after addSubscribe has seen all operations.
func (s *index) addSubscriptionChange(o *model.Operation) {
	for _, b := range s.subscribers {
		if o.Request.Resource() != wire.Topic(b.topic) || outcomeOf(o) == Rejected {
			continue
		}
		switch req := o.Request.(type) {
		case *wire.DeleteTopicRequest:
			b.removals = append(b.removals, o)
		case *wire.UnsubscribeRequest:
			if slices.Contains(b.ids, req.ID) {
				b.removals = append(b.removals, o)
			}
		case *wire.SetSubscriptionAttributesRequest:
			if slices.Contains(b.ids, req.ID) {
				b.addChange(o, req.Attributes)
			}
		}
	}
}

// values returns the values that a subscription attribute may have had by the given time. An absent attribute is "".
func (b *subscriber) values(attribute string, by int64) (all []string) {
	for _, o := range b.changes {
		var value string
		isSet := true
		switch req := o.Request.(type) {
		case *wire.SubscribeRequest:
			value, _ = req.Attributes.Get(attribute)
		case *wire.SetSubscriptionAttributesRequest:
			value, isSet = req.Attributes.Get(attribute)
		}

		if isSet && o.Call <= by && !slices.Contains(all, value) {
			all = append(all, value)
		}
	}
	return all
}

// addChange records a request that may have set attributes of the subscription.
func (b *subscriber) addChange(o *model.Operation, attributes wire.Pairs) {
	b.changes = append(b.changes, o)
	if name := spec.DeadLetterQueue(attributes); name != "" && !b.mayDeadLetter(name) {
		b.deadLetterQueues = append(b.deadLetterQueues, name)
	}
}

// mayDeadLetter reports whether a queue may have been the subscription's dead-letter queue.
func (b *subscriber) mayDeadLetter(queue string) bool {
	return slices.Contains(b.deadLetterQueues, queue)
}

// isRecipient reports whether a topic may have delivered to a queue.
func (s *index) isRecipient(queue string) bool {
	return slices.ContainsFunc(s.subscribers, func(b *subscriber) bool { return b.queue == queue || b.mayDeadLetter(queue) })
}

// copyOf records a received message as a new copy of a published one, or returns nil if it is not. The copy's send bounds its arrival.
func (s *index) copyOf(queue string, got *wire.Message) *seenMessage {
	p := s.published[got.Body]
	if p == nil || len(s.withID[got.MessageID]) > 0 {
		return nil
	}

	content := *p.content
	content.MessageGroupID, _ = got.Attributes.Get("MessageGroupId")
	m := &seenMessage{queue: queue, id: got.MessageID, content: &content, copyOf: p}
	m.send = &model.Operation{ID: p.publish.ID, Call: p.publish.Call, Return: model.Never}

	s.messages = append(s.messages, m)
	p.copies = append(p.copies, m)
	s.addID(m)
	return m
}

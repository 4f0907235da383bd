package spec

import (
	"maps"
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/wire"
)

// subscription connects a topic to a queue name. The specification does not model the limits on their number.
type subscription struct {
	id, endpoint string
	principal    string // whoever created it; a command names none before format 10
	wire.SubscriptionChange
	counts model.CopyCounts
}

func (b *subscription) attribute(name string) string { return valueOf(b.Attributes, name) }

// QueueOf returns the name in a queue's ARN, or "".
func QueueOf(arn string) string {
	_, _, name, _ := wire.ParseARN(arn)
	return name
}

// DeadLetterQueue returns the target of the redrive policy in the attributes of a queue or subscription, or "".
func DeadLetterQueue(attributes wire.Pairs) string { return QueueOf(wire.DeadLetterARN(attributes)) }

// sorted returns the subscriptions by ID, which is the order of a message's copies.
func (t *topicState) sorted() []*subscription {
	return lists.Map(slices.Sorted(maps.Keys(t.subscriptions)), func(id string) *subscription { return t.subscriptions[id] })
}

// subscriptionOf returns a queue's subscription, or nil.
func (t *topicState) subscriptionOf(queue string) *subscription {
	return lists.Find(t.sorted(), func(b *subscription) bool { return QueueOf(b.endpoint) == queue })
}

func (t *topicState) subscriptionKeys() []string {
	return lists.Map(t.sorted(), func(b *subscription) string { return wire.SubscriptionKey(t.name, b.id, b.endpoint) })
}

// subscribe adds a subscription, or finds the queue's. A request of an import names the ID, and replaces the queue's subscription.
func (t *topicState) subscribe(req *wire.SubscribeRequest, a reply) *model.Violation {
	old := t.subscriptionOf(QueueOf(req.Endpoint))
	b := &subscription{id: req.ID, endpoint: req.Endpoint, principal: req.Principal, SubscriptionChange: req.SubscriptionChange}
	b.Attributes = wire.SetAttributes(nil, req.Attributes...)

	if old != nil && req.ID == "" {
		b = old
		if !wire.Agrees(old.Attributes, req.Attributes) {
			return a.wantResult(req, wire.Invalid("Attributes", "the queue is subscribed with other attributes"))
		}
	}
	if err := wire.CheckSubscription(t.name, b.endpoint, b.SubscriptionChange); err != nil {
		return a.wantResult(req, err)
	}

	got, v := accepted[wire.SubscribeResponse](a, model.Linearizable, t.key(), req.Action())
	switch {
	case v != nil:
		return v
	case b.id != "" && got.ID != b.id, got.ID == "", t.subscriptions[got.ID] != nil && t.subscriptions[got.ID] != old:
		return violated(model.Linearizable, t.key(), "", "Subscribe returned the ID %q, which is not that of the subscription of %s", got.ID,
			req.Endpoint)
	case old != nil:
		b.counts = old.counts
		delete(t.subscriptions, old.id)
	}

	b.id = got.ID
	t.subscriptions[got.ID] = b
	return nil
}

func (t *topicState) getSubscription(req *wire.GetSubscriptionAttributesRequest, a reply) *model.Violation {
	b := t.subscriptions[req.ID]
	if b == nil {
		return a.wantResult(req, wire.NoSuchSubscription())
	}

	want := b.Attributes.With(wire.AttrEndpoint, b.endpoint)
	if b.principal != "" {
		want = want.With("SubscriptionPrincipal", b.principal)
	}
	return checkPairs(req, want, a)
}

func (t *topicState) setSubscription(req *wire.SetSubscriptionAttributesRequest) *wire.Error {
	b := t.subscriptions[req.ID]
	if b == nil {
		return wire.NoSuchSubscription()
	}

	next := wire.SubscriptionChange{Attributes: wire.SetAttributes(b.Attributes, req.Attributes...), NestedFilter: b.NestedFilter}
	if _, setsFilter := req.Attributes.Get(wire.AttrFilterPolicy); setsFilter {
		next.NestedFilter = req.NestedFilter
	}

	err := wire.CheckSubscription(t.name, b.endpoint, next)
	if err == nil {
		b.SubscriptionChange = next
	}
	return err
}

package console

import (
	"net/http"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/copies"
	"sqsd/wire"
)

// deadLetterField holds the name of the queue in a subscription's RedrivePolicy.
const deadLetterField = "dead-letters"

var subscriptionSettings = []setting{
	{Attribute: wire.AttrFilterPolicy, Title: "Filter policy", IsJSON: true,
		Rule: `Optional. The queue gets only the messages that match, such as {"kind": ["paid"], "total": [{"numeric": [">", 100]}]}.`},
	{Attribute: wire.AttrFilterPolicyScope, Title: "Filter policy scope", Choices: []string{"MessageAttributes", "MessageBody"},
		Rule: "The filter policy matches a message's attributes, or a body that is a JSON object."},
	{Attribute: wire.AttrRawDelivery, Title: "Raw message delivery", Choices: []string{"false", "true"},
		Rule: "Delivers the message and its attributes as they were published, without the JSON envelope of SNS."},
	{Attribute: deadLetterField, Title: "Dead-letter queue", IsName: true,
		Rule: "Optional. The name of an existing queue for the copies that the subscribed queue refuses. Without one, they are dropped."},
}

// subscriptionPage is the form for a new or an existing subscription.
type subscriptionPage struct {
	*topicHead
	attributeForm
	Queue    string
	Grant    bool                 // grant the topic access to the queues that the user has entered
	Regrant  bool                 // grant it to the queues that the subscription has already
	Existing *copies.Subscription // nil for a new one
}

func (v *visit) subscriptionPage(h *topicHead) (*subscriptionPage, page) {
	f := &subscriptionPage{
		topicHead: h, attributeForm: newAttributeForm(subscriptionSettings, nil), Queue: strings.TrimSpace(v.FormValue("queue")),
		Grant: v.Method != http.MethodPost || v.PostForm.Has("grant"), Regrant: v.PostForm.Has("regrant"),
	}
	return f, page{template: "subscription", title: h.Name, data: f}
}

func (h *topicHead) subscriptionOf(queueName string) *copies.Subscription {
	if i := slices.IndexFunc(h.Subscriptions, func(s copies.Subscription) bool { return s.Queue == queueName }); i >= 0 {
		return &h.Subscriptions[i]
	}
	return nil
}

func (f *subscriptionPage) address() string {
	return "subscription?name=" + f.Name + "&queue=" + f.Queue
}

// grants returns the queues whose policies must grant the topic access. An edit of other fields grants nothing, because a missing grant may
// have been revoked on purpose.
func (f *subscriptionPage) grants() (queues []string) {
	if f.Regrant || (f.Grant && f.Existing == nil) {
		queues = append(queues, f.Queue)
	}
	switch isEntered := f.isEdited(deadLetterField); {
	case isEntered && (f.Grant || f.Regrant):
		queues = append(queues, strings.TrimSpace(f.Values[deadLetterField]))
	case !isEntered && f.Regrant:
		queues = append(queues, f.stored[deadLetterField]) // the page may show one that has been replaced since
	}
	return queues
}

func subscribe(v *visit, h *topicHead) page {
	f, p := v.subscriptionPage(h)
	if v.Method != http.MethodPost {
		return p
	}

	change, err := v.subscriptionChange(f)
	if err == nil {
		err = v.checkQueue("Queue", f.Queue)
	}
	if err == nil && h.subscriptionOf(f.Queue) != nil {
		err = wire.Errorf(wire.InvalidParameterValue, "Queue %s is subscribed already. Edit its subscription on the topic's page.", f.Queue)
	}
	if err == nil {
		req := &wire.SubscribeRequest{TopicRef: h.ref(), Protocol: "sqs", Endpoint: v.arn(f.Queue), SubscriptionChange: change}
		err = v.doWithGrants(h, req, f.grants())
	}

	p.next = f.address() + "&done=subscribed"
	return p.withError(err)
}

// showSubscription shows a subscription, and edits or deletes it.
func showSubscription(v *visit, h *topicHead) page {
	f, p := v.subscriptionPage(h)
	f.Existing = h.subscriptionOf(f.Queue)
	if f.Existing == nil {
		return failed(http.StatusNotFound, "The subscription does not exist. It may have been deleted.")
	}
	if err := v.readSubscription(f); err != nil {
		return failed(err.Code.Status(), err.Text)
	}
	if v.Method != http.MethodPost {
		return p
	}

	var err *wire.Error
	if target := h.subscriptionRef(f.Existing); v.PostForm.Has("unsubscribe") {
		p.next = "topic?done=unsubscribed&name=" + h.Name
		_, err = v.do(&wire.UnsubscribeRequest{SubscriptionRef: target})
	} else {
		// One request sets all attributes, so no message meets the new filter policy with the old scope.
		req := &wire.SetSubscriptionAttributesRequest{SubscriptionRef: target}
		req.SubscriptionChange, err = v.subscriptionChange(f)
		if err == nil && len(req.Attributes) == 0 && !f.Regrant {
			return page{next: f.address() + "&done=unchanged"}
		}
		if err == nil {
			err = v.doWithGrants(h, req, f.grants())
		}
		p.next = f.address() + "&done=saved"
	}

	if err == nil {
		p.next += v.revokeUnused(h, queuesOf(*f.Existing)...)
	}
	return p.withError(err)
}

// readSubscription fills the form with the current attributes, if the caller may read them.
func (v *visit) readSubscription(f *subscriptionPage) *wire.Error {
	if !f.May("GetSubscriptionAttributes") {
		return nil
	}
	attributes, err := v.subscriptionAttributes(f.topicHead, f.Existing)
	_, _, deadLetterQueue, _ := wire.ParseARN(wire.DeadLetterARN(attributes))
	f.attributeForm = newAttributeForm(subscriptionSettings, attributes.With(deadLetterField, deadLetterQueue))
	return err
}

// subscriptionChange returns the attributes that the user has changed in the form.
func (v *visit) subscriptionChange(f *subscriptionPage) (c wire.SubscriptionChange, err *wire.Error) {
	c.Attributes = f.read(v.Request)
	if err := f.checkDocuments(v.Request); err != nil {
		return c, err
	}

	if name, changed := c.Attributes.Get(deadLetterField); changed {
		policy := ""
		if name != "" && name == f.Queue {
			err = wire.BadValue("Dead-letter queue", name, "It must differ from the subscribed queue, which would refuse a copy again.")
		} else if name != "" {
			policy = wire.DeadLetterPolicy(v.arn(name))
			err = v.checkQueue("Dead-letter queue", name)
		}
		c.Attributes = c.Attributes.Without(deadLetterField).With(wire.AttrRedrivePolicy, policy)
	}
	return c, err
}

// checkQueue rejects a mistyped queue name. The API would accept it, and drop every copy.
func (v *visit) checkQueue(field, name string) *wire.Error {
	if !wire.IsQueueName(name) {
		return wire.BadValue(field, name, "It must be a queue name.")
	}
	if v.isMissing(name) {
		return wire.BadValue(field, name, "The queue does not exist. Create it first.")
	}
	return nil // subscribing needs no permission on the queue
}

// isMissing reports whether a queue is known not to exist.
func (v *visit) isMissing(name string) bool {
	_, err := v.do(&wire.GetQueueURLRequest{QueueName: name})
	return err != nil && err.Code == wire.QueueDoesNotExist
}

func (h *topicHead) subscriptionRef(s *copies.Subscription) wire.SubscriptionRef {
	return wire.SubscriptionRef{TopicRef: h.ref(), ID: s.ID}
}

func (v *visit) subscriptionAttributes(h *topicHead, s *copies.Subscription) (wire.Pairs, *wire.Error) {
	resp, err := v.do(&wire.GetSubscriptionAttributesRequest{SubscriptionRef: h.subscriptionRef(s)})
	if err != nil {
		return nil, err
	}
	return resp.(*wire.PairsResponse).Pairs, nil
}

package queuefile

import (
	"slices"

	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/node/access/iam"
	"sqsd/wire"
	"sqsd/wire/filter"
)

// ID names a queue, a topic or, with both fields set, the queue's subscription to the topic.
type ID struct{ Topic, Queue string }

func idOf(r wire.Resource) ID {
	if r.Kind == wire.TopicKind {
		return ID{Topic: r.Name}
	}
	return ID{Queue: r.Name}
}

// IsQueue reports whether id names a queue.
func (id ID) IsQueue() bool { return id.Topic == "" }

// IsTopic reports whether id names a topic.
func (id ID) IsTopic() bool { return id.Queue == "" }

// Resource returns the queue or topic that requests for id address.
func (id ID) Resource() wire.Resource {
	if id.IsQueue() {
		return wire.Queue(id.Queue)
	}
	return wire.Topic(id.Topic)
}

func (id ID) String() string {
	if id.IsQueue() || id.IsTopic() {
		return id.Resource().String()
	}
	return "subscription of " + id.Queue + " to " + id.Topic
}

// Canonical returns an attribute's value as sqsd would store it, or the reason why sqsd would reject it.
func (id ID) Canonical(name, value string) (string, *wire.Error) {
	var err *wire.Error
	one := wire.Pairs{{Name: name, Value: value}}
	switch {
	case id.IsQueue():
		err = wire.ValidateContent(&wire.SetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: id.Queue}, Attributes: one})
	case id.IsTopic():
		set := &wire.SetTopicAttributesRequest{TopicRef: wire.TopicRef{Name: id.Topic}, Attribute: one[0]}
		err = wire.ValidateContent(set)
		one[0] = set.Attribute
	default:
		err = wire.ValidateContent(&wire.SetSubscriptionAttributesRequest{SubscriptionChange: wire.SubscriptionChange{Attributes: one}})
	}

	return one[0].Value, err
}

func checkTag(tag wire.Pair) *wire.Error {
	return wire.Validate(&wire.TagQueueRequest{Tags: wire.Pairs{tag}})
}

// Definition holds the settings of a queue, topic or subscription, in a file or on a server.
type Definition struct {
	ID
	Attributes, Tags wire.Pairs
	// External is set for a queue or topic of another stack, which a template only refers to.
	External bool
	// InactiveTags lists the [wire.SettingTags] of a queue on a server that are not in effect until they are set again.
	InactiveTags []string
	// Initial holds the attributes that a queue gets only if it is created. They are not compared with an existing queue.
	Initial wire.Pairs
	// HasPartialPolicy is set if the Policy lacks Allow statements that could not be resolved. It must not replace an existing policy.
	HasPartialPolicy bool
	// OmitsMaxReceives is set if the count in a queue's RedrivePolicy is only the default. It must not replace an existing count.
	OmitsMaxReceives bool
	// LacksSubscription is set for a topic of which a subscription is skipped.
	LacksSubscription bool

	at tree.Pos // in a file
}

// ResolveExtensions removes from a server's queue the attributes that a file cannot set, and notes its inactive tags.
func (d *Definition) ResolveExtensions() {
	for _, tag := range d.Tags {
		if value.TagFault(d.Queue, tag.Name, tag.Value, d.Get(tag.Name)) != "" {
			d.InactiveTags = append(d.InactiveTags, tag.Name)
		}
	}
	d.Attributes = wire.WithoutExtensions(d.Attributes)
}

// Get returns the value of an attribute, or "".
func (d *Definition) Get(name string) string {
	value, _ := d.Attributes.Get(name)
	return value
}

// DeadLetterQueue returns the name of a queue's or subscription's dead-letter queue, or "".
func (d *Definition) DeadLetterQueue() string { return lastPart(wire.DeadLetterARN(d.Attributes)) }

// Targets returns the queues to which a subscription sends.
func (d *Definition) Targets() []string {
	if dead := d.DeadLetterQueue(); dead != "" {
		return []string{d.Queue, dead}
	}
	return []string{d.Queue}
}

// Needs returns what must exist for d to work: a dead-letter queue, and the topic and the queue of a subscription.
func (d *Definition) Needs() (ids []ID) {
	if !d.IsQueue() && !d.IsTopic() {
		ids = append(ids, ID{Topic: d.Topic}, ID{Queue: d.Queue})
	}
	if dead := d.DeadLetterQueue(); dead != "" {
		ids = append(ids, ID{Queue: dead})
	}
	return ids
}

// AllowsSource reports whether the queue with an ARN may choose d as its dead-letter queue.
func (d *Definition) AllowsSource(arn string) bool {
	policy, _ := wire.ParseRedriveAllowPolicy(d.Get(wire.AttrRedriveAllowPolicy)) // the attribute has been validated
	return policy.Allows(arn)
}

// SubscribeRequest validates a subscription and returns the request that creates it.
func (d *Definition) SubscribeRequest(account iam.Account) (*wire.SubscribeRequest, *wire.Error) {
	s := &wire.SubscribeRequest{Protocol: "sqs", Endpoint: wire.QueueARN(account.Region, account.ID, d.Queue)}
	s.Name = d.Topic
	s.Attributes = slices.Clone(d.Attributes)
	s.Lenient = true
	if err := wire.Validate(s); err != nil {
		return nil, err
	}

	effective := wire.SubscriptionChange{Attributes: wire.SetAttributes(nil, s.Attributes...), NestedFilter: s.NestedFilter}
	return s, wire.CheckSubscription(d.Topic, s.Endpoint, effective)
}

// CheckFilterStrictly returns an error if only AWS rejects a subscription's filter policy. Queue files may have such policies, because
// earlier releases accepted them.
func (d *Definition) CheckFilterStrictly() error {
	if p, err := filter.Parse(d.Get(wire.AttrFilterPolicy)); err == nil {
		return p.CheckStrictly()
	}
	return nil
}

package queuefile

import (
	"cmp"
	"strconv"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/wire"
)

// Topic is a validated topic with its subscriptions.
type Topic struct {
	*wire.CreateTopicRequest
	Subscriptions []*wire.SubscribeRequest
}

// settings are the attributes or tags of a topic or subscription, as an interpreter collects them.
type settings map[string]string

// set sets an SNS attribute.
func (s settings) set(name string, v *tree.Value) (err error) {
	if name == wire.AttrFIFOTopic || name == wire.AttrContentBasedDedup || name == wire.AttrRawDelivery {
		b, err := boolOf(v, name)
		s[name] = strconv.FormatBool(b)
		return err
	}
	return s.setText(name, v)
}

func (s settings) setText(name string, v *tree.Value) (err error) {
	if len(s) > wire.MaxPairs {
		return v.Errorf("there are more than %d entries", wire.MaxPairs)
	}
	s[name], err = textOf(v, name)
	return err
}

// invalidFunc reports a setting that SNS would reject: as an error in a list, and as a value to skip in a template.
type invalidFunc func(format string, args ...any) error

// addTopic validates a topic and adds it to the result.
func (r *reader) addTopic(name string, attributes, tags settings, invalid invalidFunc) (*Topic, error) {
	if wire.IsFIFO(name) {
		attributes[wire.AttrFIFOTopic] = "true"
	}
	t := &Topic{CreateTopicRequest: &wire.CreateTopicRequest{Name: name, Attributes: pairsOf(attributes), Tags: pairsOf(tags)}}
	switch err := wire.Validate(t.CreateTopicRequest); {
	case err != nil:
		return nil, invalid("topic %q: %s", name, err.Text)
	case r.topicsByName[name] != nil:
		return nil, invalid("topic %s is already declared", name)
	case len(r.topics) == maxQueues:
		return nil, invalid("the file declares more than %d topics", maxQueues)
	}
	r.topics, r.topicsByName[name] = append(r.topics, t), t
	return t, nil
}

// subscribe validates a subscription and adds it to its topic.
func (r *reader) subscribe(t *Topic, queueName string, attributes settings, invalid invalidFunc) error {
	if policy, given := attributes[wire.AttrRedrivePolicy]; given {
		attributes[wire.AttrRedrivePolicy] = arnPrefix.ReplaceAllLiteralString(policy, r.arn(""))
	}
	s := &wire.SubscribeRequest{TopicRef: wire.TopicRef{Name: t.Name}, Protocol: "sqs", Endpoint: r.arn(queueName)}
	s.Attributes, r.usesAccount = pairsOf(attributes), true
	err := wire.Validate(s)
	if err == nil {
		effective := wire.SubscriptionChange{Attributes: wire.SetAttributes(nil, s.Attributes...), NestedFilter: s.NestedFilter}
		err = wire.CheckSubscription(t.Name, s.Endpoint, effective)
	}
	switch {
	case err != nil:
		return invalid("subscription of %q to topic %s: %s", queueName, t.Name, err.Text)
	case len(t.Subscriptions) == wire.MaxSubscriptions:
		return invalid("topic %s has more than %d subscriptions", t.Name, wire.MaxSubscriptions)
	}
	for _, other := range t.Subscriptions {
		if other.Endpoint == s.Endpoint {
			return invalid("queue %s already subscribes to topic %s", queueName, t.Name)
		}
	}
	t.Subscriptions = append(t.Subscriptions, s)
	return nil
}

// readListTopic reads a topic in a queue list. It returns the queues that the topic names.
func (r *reader) readListTopic(item *tree.Value) (named []*queue, err error) {
	attributes, tags := settings{}, settings{}
	for key, v := range item.Fields() {
		switch key.Name {
		case "topic":
			err = v.Expect(tree.Scalar, key.Name)
		case "attributes":
			err = eachField(v, key.Name, attributes.set)
		case "tags":
			err = eachField(v, key.Name, tags.setText)
		case "subscriptions":
			if v.IsSet() {
				err = v.Expect(tree.List, key.Name)
			}
		default:
			err = key.Errorf("unknown key %q of a topic: use topic, attributes, tags or subscriptions", key.Name)
		}
		if err != nil {
			return nil, err
		}
	}
	t, err := r.addTopic(item.Get("topic").Text(), attributes, tags, item.Errorf)
	if err != nil {
		return nil, err
	}
	for _, s := range item.Get("subscriptions").Items() {
		name, dead := cmp.Or(s.Text(), s.Get("queue").Text()), s.Get("deadLetters").Text()
		if err := r.readListSubscription(t, s, name, dead); err != nil {
			return nil, err
		}
		if named = append(named, newQueue(s.Pos, name)); dead != "" {
			named = append(named, newQueue(s.Pos, dead))
		}
	}
	return named, nil
}

func (r *reader) readListSubscription(t *Topic, item *tree.Value, queueName, deadLetters string) (err error) {
	attributes := settings{}
	for key, v := range item.Fields() {
		switch key.Name {
		case "queue", "deadLetters":
			err = v.Expect(tree.Scalar, key.Name)
		case "attributes":
			err = eachField(v, key.Name, attributes.set)
		default:
			err = key.Errorf("unknown key %q of a subscription: use queue, attributes or deadLetters", key.Name)
		}
		if err != nil {
			return err
		}
	}
	switch _, hasPolicy := attributes[wire.AttrRedrivePolicy]; {
	case !wire.IsQueueName(queueName) || deadLetters != "" && !wire.IsQueueName(deadLetters):
		return item.Errorf(`a subscription needs valid queue names, as in "queue: jobs"`)
	case deadLetters != "" && hasPolicy:
		return item.Errorf("deadLetters conflicts with the RedrivePolicy attribute: remove one of them")
	case deadLetters != "":
		attributes[wire.AttrRedrivePolicy] = `{"deadLetterTargetArn":"` + r.arn(deadLetters) + `"}`
	}
	return r.subscribe(t, queueName, attributes, item.Errorf)
}

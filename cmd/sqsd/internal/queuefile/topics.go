package queuefile

import (
	"cmp"
	"strconv"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/wire"
	"sqsd/wire/units"
)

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

// setWithUnits sets an attribute of a topic in a list, where a size may have a unit.
func (s settings) setWithUnits(name string, v *tree.Value) error {
	if name == wire.AttrMaximumMessageSize && v.Text() != "" {
		bytes, err := units.ParseSize(v.Text())
		if err != nil {
			return v.Errorf("%s: %q: %v", name, v.Text(), err)
		}
		v = v.NewBare(strconv.FormatInt(bytes, 10))
	}
	return s.set(name, v)
}

// addTopic validates a topic and adds it to the result.
func (r *reader) addTopic(at tree.Pos, name string, attributes, tags settings) error {
	if wire.IsFIFO(name) {
		if attributes[wire.AttrFIFOTopic] == "false" {
			at.Warnf("ignoring FifoTopic: false, because the suffix .fifo makes %s a FIFO topic", name)
		}
		attributes[wire.AttrFIFOTopic] = "true"
	}

	id := ID{Topic: name}
	request := &wire.CreateTopicRequest{Name: name, Attributes: pairsOf(attributes)}
	for _, tag := range pairsOf(tags) {
		request.Tags = request.Tags.With(composed(tag.Name), composed(tag.Value))
	}

	switch err := wire.Validate(request); {
	case r.defined[id] != nil:
		return at.Errorf("topic %s is already declared", name)
	case err != nil:
		r.defined[id] = nil
		return at.Errorf("topic %q: %s", name, err.Text)
	case len(r.topics) == maxQueues:
		return at.Errorf("the file declares more than %d topics", maxQueues)
	}

	r.defined[id] = &Definition{ID: id, Attributes: request.Attributes, Tags: request.Tags, at: at}
	r.topics = append(r.topics, r.defined[id])
	return nil
}

// subscribe validates a subscription and adds it to the result.
func (r *reader) subscribe(at tree.Pos, id ID, attributes settings) (*Definition, error) {
	if policy, given := attributes[wire.AttrRedrivePolicy]; given {
		attributes[wire.AttrRedrivePolicy] = arnPrefix.ReplaceAllLiteralString(policy, r.arn(""))
	}

	s := &Definition{ID: id, Attributes: pairsOf(attributes), at: at}
	request, err := s.SubscribeRequest(r.account)
	switch {
	case err != nil:
		return nil, at.Errorf("subscription of %q to topic %s: %s", id.Queue, id.Topic, err.Text)
	case r.subscribers[id.Topic] == wire.MaxSubscriptions:
		return nil, at.Errorf("topic %s has more than %d subscriptions", id.Topic, wire.MaxSubscriptions)
	case r.defined[id] != nil:
		return nil, at.Errorf("queue %s already subscribes to topic %s", id.Queue, id.Topic)
	}
	if invalid := s.CheckFilterStrictly(); invalid != nil {
		at.Warnf("AWS would reject the subscription of %s to topic %s: %v", id.Queue, id.Topic, invalid)
	}

	s.Attributes = request.Attributes
	r.subscribers[id.Topic]++
	r.subscriptions = append(r.subscriptions, s)
	r.defined[id] = s
	r.usesAccount = true
	return s, nil
}

// grant lets a topic send to a queue.
func (r *reader) grant(topic, queue string) { r.grants[queue] = append(r.grants[queue], topic) }

// readListTopic reads a topic in a queue list. It returns the queues that the topic names.
func (r *reader) readListTopic(item *tree.Value) (named []tree.Key, err error) {
	attributes := settings{}
	tags := settings{}
	for key, v := range item.Fields() {
		switch key.Name {
		case "topic":
			err = v.Expect(tree.Scalar, key.Name)
		case "attributes":
			err = eachField(v, key.Name, attributes.setWithUnits)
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

	topic := item.Get("topic").Text()
	if err := r.addTopic(item.Pos, topic, attributes, tags); err != nil {
		return nil, err
	}

	for _, entry := range item.Get("subscriptions").Items() {
		s, granted, err := r.readListSubscription(topic, entry)
		if err != nil {
			if err := r.reject(err, "a subscription of topic "+topic, someSubscription(topic)); err != nil {
				return nil, err
			}
			continue
		}

		for _, name := range s.Targets() {
			named = append(named, tree.Key{Pos: entry.Pos, Name: name})
			if granted {
				r.grant(topic, name)
			}
		}
	}
	return named, nil
}

func (r *reader) readListSubscription(topic string, item *tree.Value) (s *Definition, granted bool, err error) {
	queueName := cmp.Or(item.Text(), item.Get("queue").Text())
	id := ID{Topic: topic, Queue: queueName}
	deadLetters := item.Get("deadLetters").Text()
	attributes := settings{}
	granted = true
	for key, v := range item.Fields() {
		switch key.Name {
		case "queue", "deadLetters":
			err = v.Expect(tree.Scalar, key.Name)
		case "attributes":
			err = eachField(v, key.Name, func(name string, v *tree.Value) error {
				r.checkMembers(id, name, v)
				return attributes.set(name, v)
			})
		case "grant":
			granted, err = boolOf(v, key.Name)
			err = cmp.Or(err, v.Expect(tree.Scalar, key.Name))
		default:
			err = key.Errorf("unknown key %q of a subscription: use queue, attributes, deadLetters or grant", key.Name)
		}
		if err != nil {
			return nil, false, err
		}
	}

	switch _, hasPolicy := attributes[wire.AttrRedrivePolicy]; {
	case !wire.IsQueueName(queueName) || (deadLetters != "" && !wire.IsQueueName(deadLetters)):
		return nil, false, item.Errorf(`a subscription needs valid queue names, as in "queue: jobs"`)
	case deadLetters != "" && hasPolicy:
		return nil, false, item.Errorf("deadLetters conflicts with the RedrivePolicy attribute: remove one of them")
	case deadLetters != "":
		attributes[wire.AttrRedrivePolicy] = wire.DeadLetterPolicy(r.arn(deadLetters))
	}

	s, err = r.subscribe(item.Pos, id, attributes)
	return s, granted, err
}

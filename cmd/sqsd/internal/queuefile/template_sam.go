package queuefile

import (
	"cmp"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/wire"
)

// The names and grants in this file follow SAM's translator: samtranslator/model/eventsources/push.py and its connector profiles.

const (
	onlyQueues            = "sqsd delivers only to queues"
	undeclaredDestination = "the queue or topic that SAM generates as its destination is not created; declare it as a resource"
)

// generate adds a resource that a framework would add, so that other resources can refer to it. The file's own entry overrides it.
func (t *template) generate(id tree.Key, kind string, properties ...property) {
	values := id.NewMap()
	resource := id.NewMap()
	for _, p := range properties {
		if p.value.IsSet() {
			values.Set(tree.Key{Pos: id.Pos, Name: p.name}, p.value)
		}
	}

	resource.Set(tree.Key{Pos: id.Pos, Name: "Type"}, id.NewString(kind))
	resource.Set(tree.Key{Pos: id.Pos, Name: "Properties"}, values)
	if t.resources.Kind() == tree.Map {
		t.resources.Resolve().Set(id, tree.Merge(resource, t.resources.Peek(id.Name)))
	}
}

type property struct {
	name  string
	value *tree.Value
}

// expandSAM adds the queues, subscriptions and grants that SAM derives from a resource.
func (t *template) expandSAM(id tree.Key, resource *tree.Value) {
	switch resource.Get("Type").Text() {
	case "AWS::Serverless::Function":
		events := resource.Get("Properties", "Events")
		t.skip(events.Err(), "the events of "+id.Name, someSubscription(""))
		for name, event := range events.Fields() {
			t.events[name] = true
			err := event.Get("Type").Err()
			topic := ""
			if event.Get("Type").Text() == "SNS" || event.Get("Properties").Peek("SqsSubscription") != nil {
				err = t.expandSNSEvent(id, name, resource, event)
				topic = lastPart(event.Get("Properties", "Topic").Text())
			} else if strings.EqualFold(event.Get("Type").Text(), "SQS") {
				t.deferTrigger(func() {
					t.addMapping(name.Pos, resource, id.NewString(id.Name), event.Get("Properties", "Queue"), event.Get("Properties"), mappingKeys)
					warnAboutUnread(event, "event "+name.Name, "Properties")
				})
			}
			t.skip(err, "event "+name.Name+" of "+id.Name, someSubscription(topic))
		}
	case "AWS::Serverless::Connector":
		t.links = append(t.links, func() { t.readConnector(id, resource, resource, t.connected(resource.Get("Properties", "Source"))) })
	case topicType:
		for name, connector := range resource.Get("Connectors").Fields() {
			t.links = append(t.links, func() { t.readConnector(name, resource, connector, t.attributeOf(name.Pos, id.Name, "")) })
		}
	}
}

// expandSNSEvent subscribes the queue through which a function consumes a topic.
func (t *template) expandSNSEvent(function, name tree.Key, resource, event *tree.Value) error {
	properties := event.Get("Properties")
	what := "event " + name.Name + " of " + function.Name
	via := properties.Get("SqsSubscription")
	generated, _ := parseBool(via.Text())
	switch created, err := t.isCreated(resource); {
	case !created && err == nil:
		return nil
	case !generated && via.Kind() != tree.Map && via.Err() == nil:
		name.Warnf("skipping %s: its Properties have no SqsSubscription, and %s", what, onlyQueues)
		return nil
	case err != nil, via.Err() != nil:
		return cmp.Or(err, via.Err())
	}

	endpoint := via.Get("QueueArn")
	if generated {
		queue := tree.Key{Pos: name.Pos, Name: function.Name + name.Name + "Queue"}
		t.generate(queue, queueType, property{wire.AttrFIFOQueue, boolean(name.Pos, wire.IsFIFO(properties.Get("Topic").Text()))})
		endpoint = t.attributeOf(name.Pos, queue.Name, "Arn")
	}

	t.links = append(t.links, func() {
		s, err := t.readSubscription(name.Pos, properties.Get("Topic"), endpoint, properties, "Topic", "SqsSubscription")
		if err != nil {
			t.skip(err, what, someSubscription(lastPart(properties.Get("Topic").Text())))
			return
		}

		t.grant(s.Topic, s.Queue)
		unread := unreadKeys(via, "QueueUrl", "QueuePolicyLogicalId", "BatchSize", "Enabled")
		for _, key := range append(unreadKeys(event, "Properties"), unread...) {
			t.omitKey(key, what, s.ID)
		}
		t.deferTrigger(func() { t.addMapping(name.Pos, resource, function.NewString(function.Name), endpoint, via, nil) })
	})
	return nil
}

// connected returns the ARN of a connector's source or destination if that is a queue or topic, and otherwise nil.
func (t *template) connected(end *tree.Value) *tree.Value {
	id := end.Get("Id").Text()
	attribute := map[string]string{queueType: "Arn", topicType: "TopicArn"}[cmp.Or(t.resources.Get(id), end).Get("Type").Text()]
	switch {
	case attribute == "":
		return nil
	case id == "":
		return end.Get("Arn")
	}
	return t.attributeOf(end.Pos, id, attribute)
}

// readConnector reads a connector that lets a topic write to queues. Other connectors concern principals that do not exist here.
func (t *template) readConnector(id tree.Key, owner, connector, source *tree.Value) {
	isWrite := func(v *tree.Value) bool { return v.Text() == "Write" }
	for _, end := range oneOrMore(connector.Get("Properties", "Destination")) {
		destination := t.connected(end)
		if source == nil || destination == nil {
			continue
		}

		created, err := t.isCreated(owner)
		if created {
			created, err = t.isCreated(connector)
		}

		if created {
			topic, noTopic := t.nameIn(id.Pos, wire.TopicKind, source)
			queue, noQueue := t.nameIn(id.Pos, wire.QueueKind, destination)
			err = cmp.Or(noTopic, noQueue)
			if !slices.ContainsFunc(oneOrMore(connector.Get("Properties", "Permissions")), isWrite) {
				err = id.Errorf("its Permissions lack Write")
			}
			if err == nil {
				t.grant(topic, queue)
				err = t.refer(id.Pos, wire.Queue(queue))
			}
		}
		err = t.skipUnresolved(err, "connector "+id.Name, someSubscription("")) // its grant is unknown
		t.skip(err, "connector "+id.Name)
	}
}

// generatesDestination reports whether SAM adds a queue or topic for the results or failures of a function or state machine.
func generatesDestination(properties *tree.Value) bool {
	isImplicit := func(target *tree.Value, arn string) bool {
		return messagingType.MatchString(target.Get("Type").Text()) && target.Peek(arn) == nil
	}

	for _, event := range properties.Get("Events").Fields() {
		if isImplicit(event.Get("Properties", "DeadLetterConfig"), "Arn") {
			return true
		}
	}

	destinations := properties.Get("EventInvokeConfig", "DestinationConfig")
	return isImplicit(destinations.Get("OnSuccess"), "Destination") || isImplicit(destinations.Get("OnFailure"), "Destination")
}

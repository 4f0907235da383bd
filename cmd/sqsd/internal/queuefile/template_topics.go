package queuefile

import (
	"cmp"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/wire"
)

const (
	topicType        = "AWS::SNS::Topic"
	subscriptionType = "AWS::SNS::Subscription"
)

func (t *template) topicName(at tree.Pos, id string, resource *tree.Value) *tree.Value {
	return resourceName(at, id, resource, "TopicName", wire.AttrFIFOTopic)
}

// topicAttribute evaluates Ref, for which attribute is empty, or Fn::GetAtt of a topic.
func (t *template) topicAttribute(at tree.Pos, id, attribute string, resource *tree.Value) *tree.Value {
	prefix := wire.TopicARN(t.account.Region, t.accountID(), "")
	if attribute == "TopicName" {
		prefix = ""
	} else if attribute != "" && attribute != "TopicArn" {
		return at.Unresolvedf("unknown topic attribute %q: use TopicArn or TopicName", attribute)
	}
	return at.Join([]*tree.Value{at.NewString(prefix), t.topicName(at, id, resource)}, "")
}

func (t *template) readTopic(id tree.Key, resource *tree.Value) error {
	name := t.topicName(id.Pos, id.Name, resource)
	attributes := settings{}
	tags := settings{}
	if err := name.Expect(tree.Scalar, "TopicName"); err != nil {
		return err
	}

	topic := ID{Topic: name.Text()}
	what := topic.String()
	err := t.eachProperty(resource.Get("Properties"), what, func(property string, v *tree.Value) error {
		switch property {
		case "TopicName", "Subscription":
		case "DeliveryStatusLogging":
			v.Warnf("skipping %s of %s: sqsd does not log to CloudWatch", property, what)
		case "Tags":
			tree.Warn(t.readTags(v, topic, func(key, value string) error {
				if err := checkTag(wire.Pair{Name: composed(key), Value: composed(value)}); err != nil {
					v.Warnf("skipping tag %s of %s: %s", key, what, err.Text)
					return nil
				}
				return tags.setText(key, v.NewString(value))
			}), "tags of "+what)
		default:
			err := attributes.set(property, v)
			if _, invalid := topic.Canonical(property, attributes[property]); invalid != nil && property != wire.AttrFIFOTopic {
				err = cmp.Or(err, v.Errorf("%s", invalid.Text))
			}
			t.omit(err, property, topic)
			if err != nil {
				delete(attributes, property)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}

	if err := t.addTopic(id.Pos, topic.Topic, attributes, tags); err != nil {
		return err
	}

	for _, s := range oneOrMore(resource.Get("Properties", "Subscription")) {
		t.links = append(t.links, func() {
			if what := "a subscription of " + what; !skipsProtocol(s, what) {
				t.skip(t.readProtocol(s.Pos, name, s), what, someSubscription(topic.Topic))
			}
		})
	}
	return nil
}

// linkSubscription reads a subscription resource.
func (t *template) linkSubscription(id tree.Key, resource *tree.Value) {
	what := "subscription " + id.Name
	properties := resource.Get("Properties")
	if created, err := t.isCreated(resource); (created || err != nil) && skipsProtocol(properties, what) {
		return
	}

	topic := properties.Get("TopicArn")
	subscription := ID{Topic: lastPart(topic.Text()), Queue: lastPart(properties.Get("Endpoint").Text())}
	read := func(tree.Key, *tree.Value) error { return t.readProtocol(id.Pos, topic, properties) }
	t.skip(t.readIfCreated(id, resource, read, subscription), what, someSubscription(subscription.Topic))
}

// skipsProtocol warns about a subscription whose protocol is not sqs.
func skipsProtocol(properties *tree.Value, what string) bool {
	protocol := properties.Get("Protocol")
	if protocol.Text() == "" || strings.EqualFold(protocol.Text(), "sqs") {
		return false
	}
	protocol.Warnf("skipping %s: its protocol is %q, and %s", what, protocol.Text(), onlyQueues)
	return true
}

// readProtocol reads a subscription that has no other protocol than sqs.
func (t *template) readProtocol(at tree.Pos, topic, properties *tree.Value) error {
	if protocol := properties.Get("Protocol"); protocol.Text() == "" {
		return cmp.Or(protocol.Err(), at.Errorf("it has no Protocol; check its indentation"))
	}

	_, err := t.readSubscription(at, topic, properties.Get("Endpoint"), properties, "TopicArn", "Protocol", "Endpoint")
	return err
}

// readSubscription takes all properties as attributes, except those that the caller has read. It fails if one is unresolved or unknown:
// without its filter, for example, the queue would get other messages.
func (t *template) readSubscription(at tree.Pos, topicARN, queueARN, properties *tree.Value, read ...string) (*Definition, error) {
	topic, noTopic := t.nameIn(at, wire.TopicKind, topicARN)
	queue, noQueue := t.nameIn(at, wire.QueueKind, queueARN)
	if err := cmp.Or(noTopic, noQueue); err != nil {
		return nil, err
	}

	id := ID{Topic: topic, Queue: queue}
	attributes := settings{}
	if !strings.HasPrefix(queueARN.Text(), "arn:") {
		return nil, at.Errorf("its endpoint must be the ARN of a queue, as GetAtt returns it, not %q", queueARN.Text())
	}

	err := t.eachProperty(properties, "the "+id.String(), func(name string, v *tree.Value) error {
		switch {
		case name == "Region", slices.Contains(read, name):
		case name == "ReplayPolicy", name == "SubscriptionRoleArn":
			v.Warnf("skipping %s of the %s: sqsd does not support this feature", name, id)
		default:
			t.checkMembers(id, name, v)
			return attributes.set(name, v)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	s, err := t.subscribe(at, id, attributes)
	if err != nil {
		return nil, err
	}

	for _, name := range s.Targets() {
		t.skip(t.refer(at, wire.Queue(name)), "queue "+name, id)
	}
	return s, t.refer(at, wire.Topic(topic))
}

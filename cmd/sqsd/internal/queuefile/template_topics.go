package queuefile

import (
	"cmp"
	"strings"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/wire"
)

// A template may use features of SNS that sqsd lacks, so an invalid topic or subscription is skipped, and does not reject the file.

const (
	topicType        = "AWS::SNS::Topic"
	subscriptionType = "AWS::SNS::Subscription"
)

func skipAt(at tree.Pos) invalidFunc {
	return func(format string, args ...any) error { return at.Unresolvedf(format, args...).Err() }
}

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
	if created, err := t.isCreated(resource); !created {
		return err
	}
	name, attributes, tags := t.topicName(id.Pos, id.Name, resource), settings{}, settings{}
	if err := name.Expect(tree.Scalar, "TopicName"); err != nil {
		return err
	}
	err := eachField(resource.Get("Properties"), "Properties", func(property string, v *tree.Value) error {
		switch {
		case !v.IsSet(), property == "TopicName", property == "Subscription", property == "DeliveryStatusLogging":
		case property == "Tags":
			for _, tag := range v.Items() {
				if key, value := tag.Get("Key"), tag.Get("Value"); key.Kind() == tree.Scalar && value.Kind() == tree.Scalar {
					tags[key.Text()] = value.Text()
				} else {
					tag.Warnf("skipping a tag of topic %s: %s", name.Text(), cmp.Or(value.Reason(), "it needs Key and Value"))
				}
			}
		case v.Err() != nil:
			return tree.Skip(v.Err(), property+" of topic "+name.Text())
		default:
			return attributes.set(property, v)
		}
		return nil
	})
	if err != nil {
		return err
	}
	topic, err := t.addTopic(name.Text(), attributes, tags, skipAt(id.Pos))
	inline := resource.Get("Properties", "Subscription")
	for _, s := range inline.Items() {
		if err == nil {
			err = tree.Skip(t.readSubscription(s.Pos, topic, s), "a subscription of topic "+name.Text())
		}
	}
	return cmp.Or(err, tree.Skip(inline.Err(), "the subscriptions of topic "+name.Text()))
}

// topicOf returns the topic of this file that has an ARN.
func (t *template) topicOf(at tree.Pos, arn *tree.Value) (*Topic, error) {
	text := arn.Text()
	if topic := t.topicsByName[text[strings.LastIndexByte(text, ':')+1:]]; topic != nil {
		return topic, nil
	}
	return nil, cmp.Or(arn.Err(), skipAt(at)("%q is not the ARN of a topic in this file", text))
}

func (t *template) readSubscriptionResource(id tree.Key, resource *tree.Value) error {
	if created, err := t.isCreated(resource); !created {
		return err
	}
	topic, err := t.topicOf(id.Pos, resource.Get("Properties", "TopicArn"))
	if err != nil {
		return err
	}
	return t.readSubscription(id.Pos, topic, resource.Get("Properties"))
}

// readSubscription skips the whole subscription if a property is unresolved: without its filter, for example, it would get other messages.
func (t *template) readSubscription(at tree.Pos, topic *Topic, properties *tree.Value) error {
	protocol, endpoint, attributes := properties.Get("Protocol"), properties.Get("Endpoint"), settings{}
	if !strings.EqualFold(protocol.Text(), "sqs") {
		return cmp.Or(protocol.Err(), skipAt(at)("its protocol is %q, and sqsd delivers only to queues", protocol.Text()))
	}
	_, _, queueName, ok := wire.ParseARN(endpoint.Text())
	if !ok {
		return cmp.Or(endpoint.Err(), skipAt(at)("its Endpoint must be the ARN of a queue"))
	}
	for key, v := range properties.Fields() {
		if name := key.Name; v.IsSet() && name != "TopicArn" && name != "Protocol" && name != "Endpoint" && name != "Region" {
			if err := attributes.set(name, v); err != nil {
				return err
			}
		}
	}
	return t.subscribe(topic, queueName, attributes, skipAt(at))
}

func (t *template) readTopicPolicy(id tree.Key, resource *tree.Value) error {
	if created, err := t.isCreated(resource); !created {
		return err
	}
	document, arns := resource.Get("Properties", "PolicyDocument"), resource.Get("Properties", "Topics").Items()
	if one := resource.Get("Properties", "TopicArn"); one.IsSet() {
		arns = append(arns, one)
	}
	if !document.IsSet() || len(arns) == 0 {
		return skipAt(id.Pos)("it needs Topics and PolicyDocument")
	}
	text, err := textOf(document, "PolicyDocument")
	if err != nil {
		return err
	}
	if err := wire.Validate(&wire.SetTopicAttributesRequest{Attribute: wire.Pair{Name: wire.AttrPolicy, Value: text}}); err != nil {
		return skipAt(id.Pos)("%s", err.Text)
	}
	for _, arn := range arns {
		topic, err := t.topicOf(arn.Pos, arn)
		if err == nil {
			topic.Attributes = topic.Attributes.With(wire.AttrPolicy, text)
		}
		if err := tree.Skip(err, "a topic of policy "+id.Name); err != nil {
			return err
		}
	}
	return nil
}

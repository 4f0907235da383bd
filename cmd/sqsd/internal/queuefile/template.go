package queuefile

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"sqsd/wire"
)

const queueType = "AWS::SQS::Queue"

// template is a CloudFormation or SAM template. Its parameters have their defaults.
type template struct {
	*reader
	evaluator
	stack           string // the name that it goes by, which is that of the file
	root, resources *yaml.Node
}

// readTemplate reads the queues of a template, and their policies.
func (r *reader) readTemplate(root, resources *yaml.Node, name string) error {
	t := &template{reader: r, stack: name, root: root, resources: resources}
	t.call = t.do
	var policies []*yaml.Node
	for id, resource := range members(resources) {
		kind := member(resource, "Type")
		switch {
		case strings.HasPrefix(id.Value, "Fn::"):
			r.warn(id.Line, "%s is not supported and is ignored", id.Value)
		case kind == nil:
		case kind.Value == queueType && t.wants(resource):
			if err := t.readQueue(id, member(resource, "Properties")); err != nil {
				return err
			}
		case (kind.Value == queueType+"Policy" || kind.Value == "AWS::SQS::QueueInlinePolicy") && t.wants(resource):
			policies = append(policies, member(resource, "Properties"))
		}
	}
	if len(r.Queues) == 0 {
		r.warn(resources.Line, "Resources contains no queue")
	}
	for _, p := range policies {
		t.readPolicy(p)
	}
	return nil
}

// wants says whether the condition of a resource is true, if it has one.
func (t *template) wants(resource *yaml.Node) bool {
	condition := member(resource, "Condition")
	if condition == nil {
		return true
	}
	holds, err := t.holds(condition)
	if err != nil {
		t.skip(err, "the resource")
	}
	return holds
}

// skip notes why something is left out.
func (t *template) skip(why error, what string) {
	t.Warnings = append(t.Warnings, why.Error()+": skipping "+what)
}

// queueName is the name of the queue that a resource is. One that has no name gets its id, to which AWS would add something random.
func (t *template) queueName(n *yaml.Node, id string) (string, error) {
	resource := member(t.resources, id)
	if resource == nil {
		return "", at(n, "%s is neither a parameter nor a resource", id)
	}
	if kind := member(resource, "Type"); kind == nil || kind.Value != queueType {
		return "", at(n, "%s is not a queue", id)
	}
	properties := member(resource, "Properties")
	if name := member(properties, "QueueName"); name != nil {
		v, err := t.value(name)
		if err != nil || v != any(nothing{}) {
			return textOf(v), err
		}
	}
	if fifo := member(properties, wire.AttrFIFOQueue); fifo != nil {
		if v, err := t.value(fifo); err != nil || textOf(v) == "true" {
			return id + ".fifo", err
		}
	}
	return id, nil
}

func (t *template) readQueue(id, properties *yaml.Node) error {
	name, err := t.queueName(id, id.Value)
	if err != nil {
		t.skip(err, "queue "+id.Value)
		return nil
	}
	q := &wire.CreateQueueRequest{QueueName: name}
	if properties == nil {
		return t.add(id.Line, q)
	}
	for key, value := range members(properties) {
		if key.Value == "QueueName" {
			continue
		}
		v, err := t.value(value)
		switch {
		case err != nil:
			t.skip(err, key.Value+" of queue "+name)
		case v == any(nothing{}) || key.Value == wire.AttrFIFOQueue: // which the name says
		case key.Value == "Tags":
			q.Tags = tags(v)
		default:
			q.Attributes = q.Attributes.With(key.Value, textOf(v))
		}
	}
	return t.add(id.Line, q)
}

// tags reads [{Key: …, Value: …}].
func tags(v any) (all wire.Pairs) {
	list, _ := v.([]any)
	for _, item := range list {
		if tag, ok := item.(map[string]any); ok && tag["Key"] != nil {
			all = all.With(textOf(tag["Key"]), textOf(tag["Value"]))
		}
	}
	return all
}

// readPolicy gives queues the policy of a resource of its own. Many policies name other resources, which are not here.
func (t *template) readPolicy(properties *yaml.Node) {
	for _, name := range []string{"Queues", "Queue"} {
		queues := member(properties, name)
		if queues == nil {
			continue
		}
		if err := t.setPolicy(queues, member(properties, "PolicyDocument")); err != nil {
			t.skip(err, "the policy")
		}
	}
}

func (t *template) setPolicy(queues, document *yaml.Node) error {
	v, err := t.value(queues)
	if err != nil {
		return err
	}
	if document == nil {
		return at(queues, "PolicyDocument is missing")
	}
	policy, err := t.value(document)
	if err != nil {
		return err
	}
	set := &wire.SetQueueAttributesRequest{Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: textOf(policy)}}}
	if err := wire.Validate(set); err != nil {
		return at(document, "%s", err.Text)
	}
	urls, isList := v.([]any)
	if !isList {
		urls = []any{v}
	}
	for _, url := range urls {
		name, _ := wire.QueueNameOf(textOf(url), t.account.ID)
		for _, q := range t.Queues {
			if q.QueueName == name {
				q.Attributes = q.Attributes.With(wire.AttrPolicy, set.Attributes[0].Value)
			}
		}
	}
	return nil
}

package queuefile

import (
	"go.yaml.in/yaml/v3"

	"sqsd/wire"
)

// defaultReceives is how often a message is received before it is a dead letter, if the file does not say.
const defaultReceives = "5"

// readList reads a plain list.
func (r *reader) readList(list *yaml.Node) error {
	plain := &evaluator{}
	for _, n := range list.Content {
		n = follow(n)
		if n.Kind != yaml.MappingNode {
			return at(n, "expected a queue, such as {name: jobs}")
		}
		q, letters, receives := &wire.CreateQueueRequest{}, "", ""
		for key, value := range members(n) {
			var err error
			switch key.Value {
			case "name":
				q.QueueName, err = plain.text(value)
			case "attributes":
				q.Attributes, err = plain.attributes(value)
			case "tags":
				q.Tags, err = plain.pairs(value)
			case "deadLetters":
				letters, err = plain.text(value)
			case "maxReceives":
				receives, err = plain.text(value)
			default:
				err = at(key, "unknown key %q: use name, attributes, tags, deadLetters or maxReceives", key.Value)
			}
			if err != nil {
				return err
			}
		}
		if err := r.linkDeadLetters(n, q, letters, receives); err != nil {
			return err
		}
		if err := r.add(n.Line, q); err != nil {
			return err
		}
	}
	return nil
}

// linkDeadLetters sends the dead letters of a queue to one that the file names.
func (r *reader) linkDeadLetters(n *yaml.Node, q *wire.CreateQueueRequest, letters, receives string) error {
	_, policy := q.Attributes.Get(wire.AttrRedrivePolicy)
	switch {
	case letters == "" && receives != "":
		return at(n, "maxReceives requires deadLetters, the name of the dead-letter queue")
	case letters == "":
		return nil
	case policy:
		return at(n, "deadLetters conflicts with the RedrivePolicy attribute: remove one of them")
	case !wire.IsQueueName(letters):
		return at(n, "deadLetters must be a queue name, not %q", letters)
	}
	if receives == "" {
		receives = defaultReceives
	}
	q.Attributes = q.Attributes.With(wire.AttrRedrivePolicy, textOf(map[string]any{
		"deadLetterTargetArn": r.arn(letters), "maxReceiveCount": receives,
	}))
	return nil
}

package queuefile

import (
	"io"
	"maps"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"

	"sqsd/wire"
)

// Entry is a queue in a plain list.
type Entry struct {
	Name        string            `yaml:"name" json:"name"`
	Attributes  map[string]any    `yaml:"attributes,omitempty" json:"attributes,omitempty"`
	Tags        map[string]string `yaml:"tags,omitempty" json:"tags,omitempty"`
	DeadLetters string            `yaml:"deadLetters,omitempty" json:"deadLetters,omitempty"`
	MaxReceives int               `yaml:"maxReceives,omitempty" json:"maxReceives,omitzero"`
}

// NewEntry describes a queue by its tags and non-default attributes.
func NewEntry(name string, attributes, tags wire.Pairs) Entry {
	e := Entry{Name: name, Attributes: map[string]any{}, Tags: map[string]string{}}
	byDefault := wire.DefaultAttributes(wire.IsFIFO(name))
	for _, p := range attributes {
		usual, _ := byDefault.Get(p.Name)
		set := &wire.SetQueueAttributesRequest{QueueRef: wire.QueueRef{Name: name}, Attributes: wire.Pairs{p}}
		if p.Value == usual || wire.Validate(set) != nil { // as for counters, which nobody sets
			continue
		}
		if p.Name == wire.AttrRedrivePolicy {
			if policy, err := wire.ParseRedrivePolicy(p.Value); err == nil {
				_, _, e.DeadLetters, _ = wire.ParseARN(policy.TargetARN)
				e.MaxReceives = policy.MaxReceiveCount
				continue
			}
		}
		e.Attributes[p.Name] = typed(p.Value)
	}
	for _, p := range tags {
		e.Tags[p.Name] = p.Value
	}
	return e
}

// typed returns a value as a boolean or a number if it is one, so that it is written without quotes.
func typed(value string) any {
	if value == "true" || value == "false" {
		return value == "true"
	}
	if number, err := strconv.Atoi(value); err == nil && strconv.Itoa(number) == value {
		return number
	}
	return value
}

// DescribedTopic is a topic as SNS describes it.
type DescribedTopic struct {
	Name          string                       `json:"name"`
	Attributes    map[string]string            `json:"attributes"`
	Tags          map[string]string            `json:"tags"`
	Subscriptions map[string]map[string]string `json:"subscriptions"` // their attributes, by queue name
}

// TopicEntry is a topic in a plain list.
type TopicEntry struct {
	Topic         string              `yaml:"topic" json:"topic"`
	Attributes    map[string]any      `yaml:"attributes,omitempty" json:"attributes,omitempty"`
	Tags          map[string]string   `yaml:"tags,omitempty" json:"tags,omitempty"`
	Subscriptions []subscriptionEntry `yaml:"subscriptions,omitempty" json:"subscriptions,omitempty"`
}

type subscriptionEntry struct {
	Queue       string         `yaml:"queue" json:"queue"`
	Attributes  map[string]any `yaml:"attributes,omitempty" json:"attributes,omitempty"`
	DeadLetters string         `yaml:"deadLetters,omitempty" json:"deadLetters,omitempty"`
}

// NewTopicEntry describes a topic by its tags, subscriptions and non-default attributes.
func NewTopicEntry(t *DescribedTopic) TopicEntry {
	e := TopicEntry{Topic: t.Name, Attributes: map[string]any{}, Tags: t.Tags}
	for name, value := range t.Attributes {
		set := &wire.SetTopicAttributesRequest{TopicRef: wire.TopicRef{Name: t.Name}, Attribute: wire.Pair{Name: name, Value: value}}
		if value != wire.DefaultTopicPolicy(t.Attributes["TopicArn"]) && wire.Validate(set) == nil && set.Attribute.Value != "" {
			e.Attributes[name] = typed(value)
		}
	}
	for _, queue := range slices.Sorted(maps.Keys(t.Subscriptions)) {
		s, settings := subscriptionEntry{Queue: queue, Attributes: map[string]any{}}, SubscriptionSettings(t.Subscriptions[queue])
		_, _, s.DeadLetters, _ = wire.ParseARN(wire.DeadLetterARN(pairsOf(settings)))
		delete(settings, wire.AttrRedrivePolicy)
		for name, value := range settings {
			s.Attributes[name] = typed(value)
		}
		e.Subscriptions = append(e.Subscriptions, s)
	}
	return e
}

// SubscriptionSettings returns the attributes of a subscription that clients can set and that are not at their default.
func SubscriptionSettings(attributes map[string]string) map[string]string {
	settings := map[string]string{}
	for name, value := range attributes {
		set := &wire.SetSubscriptionAttributesRequest{}
		if set.Attributes = (wire.Pairs{{Name: name, Value: value}}); wire.ValidateContent(set) == nil && set.Attributes[0].Value != "" {
			settings[name] = value
		}
	}
	return settings
}

// Write writes a plain list of [Entry] and [TopicEntry] values, which Read reads.
func Write(w io.Writer, list []any) error {
	out := yaml.NewEncoder(w)
	out.SetIndent(2)
	if err := out.Encode(list); err != nil {
		return err
	}
	return out.Close()
}

package provision

import (
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/queuefile"
	"sqsd/wire"
)

// List is a queue list. It can also be encoded as JSON.
type List []*entry

// entry is a queue (Name), a topic (Topic) or a subscription (Queue).
type entry struct {
	Name          string              `yaml:"name,omitempty" json:"name,omitempty"`
	Topic         string              `yaml:"topic,omitempty" json:"topic,omitempty"`
	Queue         string              `yaml:"queue,omitempty" json:"queue,omitempty"`
	Attributes    map[string]any      `yaml:"attributes,omitempty" json:"attributes,omitempty"`
	Tags          map[literal]literal `yaml:"tags,omitempty" json:"tags,omitempty"`
	DeadLetters   string              `yaml:"deadLetters,omitempty" json:"deadLetters,omitempty"`
	MaxReceives   int                 `yaml:"maxReceives,omitempty" json:"maxReceives,omitzero"`
	Grant         *bool               `yaml:"grant,omitempty" json:"grant,omitzero"`
	Subscriptions []*entry            `yaml:"subscriptions,omitempty" json:"subscriptions,omitempty"`
}

func newEntry(d *queuefile.Definition) *entry {
	e := &entry{Attributes: map[string]any{}, Tags: map[literal]literal{}, DeadLetters: d.DeadLetterQueue()}
	switch {
	case d.IsQueue():
		redrive, _ := wire.ParseRedrivePolicy(d.Get(wire.AttrRedrivePolicy)) // zero without a policy
		e.Name = d.Queue
		e.MaxReceives = redrive.MaxReceiveCount
	case d.IsTopic():
		e.Topic = d.Topic
	default:
		e.Queue = d.Queue
	}

	for _, p := range d.Attributes.Without(wire.AttrRedrivePolicy) {
		e.Attributes[p.Name] = typed(p.Value)
	}
	for _, p := range d.Tags {
		e.Tags[literal(p.Name)] = literal(p.Value)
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
	return literal(value)
}

// literal is a user's text. If it has invisible characters it is written in double quotes, where escaping them for a terminal keeps their
// meaning.
type literal string

// MarshalYAML implements [yaml.Marshaler].
func (l literal) MarshalYAML() (any, error) {
	if s := string(l); text.Escape(s) != s || strings.TrimSpace(s) != s {
		return &yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Value: s}, nil
	}
	return string(l), nil
}

// YAML returns the list as a queue file.
func (l List) YAML() (string, error) {
	var b strings.Builder
	out := yaml.NewEncoder(&b)
	out.SetIndent(2)
	err := out.Encode(l)
	if err == nil {
		err = out.Close()
	}
	return b.String(), err
}

package queuefile

import (
	"io"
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
		e.Attributes[p.Name] = p.Value
		if p.Value == "true" || p.Value == "false" {
			e.Attributes[p.Name] = p.Value == "true"
		}
		if number, err := strconv.Atoi(p.Value); err == nil && strconv.Itoa(number) == p.Value {
			e.Attributes[p.Name] = number
		}
	}
	for _, p := range tags {
		e.Tags[p.Name] = p.Value
	}
	return e
}

// Write writes a plain list, which Read reads.
func Write(w io.Writer, list []Entry) error {
	out := yaml.NewEncoder(w)
	out.SetIndent(2)
	if err := out.Encode(list); err != nil {
		return err
	}
	return out.Close()
}

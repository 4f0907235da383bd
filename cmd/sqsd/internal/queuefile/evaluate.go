package queuefile

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/wire"
)

const (
	// maxDepth bounds how deep values are within each other, and maxSteps how many there are when aliases are written out.
	maxDepth = 100
	maxSteps = 1_000_000
)

// evaluator finds out what nodes say.
type evaluator struct {
	// call carries out a function of templates; nil where there are none.
	call  func(name string, argument *yaml.Node) (any, error)
	depth int
	steps int
}

// nothing is a value that was taken back: what has it is as if it were not there.
type nothing struct{}

// value is what JSON has: nil, a bool, a number with its digits, a text, a list or a map. It can also be nothing.
func (e *evaluator) value(n *yaml.Node) (any, error) {
	n = follow(n)
	e.steps++
	e.depth++
	defer func() { e.depth-- }()
	if e.depth > maxDepth || e.steps > maxSteps {
		return nil, at(n, "the value is nested too deeply or refers to itself")
	}
	if name, argument := function(n, e.call != nil); name != "" {
		if e.call == nil {
			return nil, at(n, "!%s is valid only in CloudFormation templates: use a literal value", name)
		}
		return e.call(name, argument)
	}
	switch n.Kind {
	case yaml.SequenceNode:
		list := []any{}
		for _, item := range n.Content {
			v, err := e.value(item)
			if err != nil {
				return nil, err
			}
			if v != (any)(nothing{}) {
				list = append(list, v)
			}
		}
		return list, nil
	case yaml.MappingNode:
		return e.fields(n)
	}
	return scalar(n), nil
}

func (e *evaluator) fields(n *yaml.Node) (map[string]any, error) {
	fields := map[string]any{}
	for key, value := range members(n) {
		v, err := e.value(value)
		if err != nil {
			return nil, err
		}
		if delete(fields, key.Value); v != (any)(nothing{}) {
			fields[key.Value] = v
		}
	}
	return fields, nil
}

// text is a value that must be one word or number.
func (e *evaluator) text(n *yaml.Node) (string, error) {
	v, err := e.value(n)
	if err != nil {
		return "", err
	}
	switch v.(type) {
	case nil, nothing, []any, map[string]any:
		return "", at(n, "expected a string or a number")
	}
	return textOf(v), nil
}

// pairs are names with texts. What is deeper becomes JSON, as policies are.
func (e *evaluator) pairs(n *yaml.Node) (all wire.Pairs, err error) {
	if n.Kind != yaml.MappingNode {
		return nil, at(n, "expected a mapping, such as {VisibilityTimeout: 60}")
	}
	fields, err := e.fields(n)
	if err != nil {
		return nil, err
	}
	for name, value := range fields {
		if value == nil {
			return nil, at(n, "%s has no value", name)
		}
		all = all.With(name, textOf(value))
	}
	return all, nil
}

// attributes are pairs of a plain list, whose numbers may have units.
func (e *evaluator) attributes(n *yaml.Node) (wire.Pairs, error) {
	all, err := e.pairs(n)
	for i := range all {
		plain, wrong := value.NormalizeAttribute(all[i].Name, all[i].Value)
		if wrong != nil {
			return nil, at(n, "%s: %q %w", all[i].Name, all[i].Value, wrong)
		}
		all[i].Value = plain
	}
	return all, err
}

// function says which function of templates a node calls: !Sub x is {Fn::Sub: x}.
func function(n *yaml.Node, long bool) (name string, argument *yaml.Node) {
	if strings.HasPrefix(n.Tag, "!") && !strings.HasPrefix(n.Tag, "!!") {
		bare := *n
		bare.Tag = map[yaml.Kind]string{yaml.ScalarNode: "!!str", yaml.SequenceNode: "!!seq", yaml.MappingNode: "!!map"}[n.Kind]
		return n.Tag[1:], &bare
	}
	if !long || n.Kind != yaml.MappingNode || len(n.Content) != 2 {
		return "", nil
	}
	key, value := n.Content[0].Value, follow(n.Content[1])
	if name, isLong := strings.CutPrefix(key, "Fn::"); isLong {
		return name, value
	}
	if key == "Ref" || key == "Condition" && value.Kind == yaml.ScalarNode { // policies have conditions as well, which are no texts
		return key, value
	}
	return "", nil
}

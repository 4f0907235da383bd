package queuefile

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"sqsd/wire"
)

// do carries out a function of templates.
func (t *template) do(name string, n *yaml.Node) (any, error) {
	switch name {
	case "Ref":
		return t.refer(n, n.Value)
	case "GetAtt":
		return t.attribute(n)
	case "Sub":
		return t.substitute(n)
	case "Condition":
		return t.holds(n)
	case "If":
		return t.choose(n)
	case "FindInMap":
		return t.find(n)
	}
	v, err := t.value(n)
	if err != nil {
		return nil, err
	}
	arguments, _ := v.([]any)
	carryOut, known := functions[name]
	if !known {
		return nil, at(n, "the function %s is not supported", name)
	}
	if result := carryOut(arguments); result != nil {
		return result, nil
	}
	return nil, at(n, "invalid arguments for the function %s", name)
}

// functions need nothing but their arguments. They return nil for wrong ones.
var functions = map[string]func(arguments []any) any{
	"Join": func(a []any) any {
		parts, separator := listAt(a, 1), textAt(a, 0)
		var texts []string
		for _, p := range parts {
			texts = append(texts, textOf(p))
		}
		if parts == nil {
			return nil
		}
		return strings.Join(texts, separator)
	},
	"Split": func(a []any) any {
		var parts []any
		if len(a) != 2 || textAt(a, 0) == "" {
			return nil
		}
		for part := range strings.SplitSeq(textAt(a, 1), textAt(a, 0)) {
			parts = append(parts, part)
		}
		return parts
	},
	"Select": func(a []any) any {
		list := listAt(a, 1)
		if i, err := strconv.Atoi(textAt(a, 0)); err == nil && i >= 0 && i < len(list) {
			return list[i]
		}
		return nil
	},
	"Equals": func(a []any) any {
		if len(a) != 2 {
			return nil
		}
		return textOf(a[0]) == textOf(a[1])
	},
	"And": func(a []any) any { return !slices.Contains(a, any(false)) },
	"Or":  func(a []any) any { return slices.Contains(a, any(true)) },
	"Not": func(a []any) any { return !slices.Contains(a, any(true)) },
}

func textAt(a []any, i int) string {
	if i >= len(a) {
		return ""
	}
	return textOf(a[i])
}

func listAt(a []any, i int) []any {
	if i >= len(a) {
		return nil
	}
	list, _ := a[i].([]any)
	return list
}

// refer is what {Ref: name} is.
func (t *template) refer(n *yaml.Node, name string) (any, error) {
	switch name {
	case "AWS::AccountId":
		return t.account.ID, nil
	case "AWS::Region":
		return t.account.Region, nil
	case "AWS::Partition":
		return "aws", nil
	case "AWS::URLSuffix":
		return "amazonaws.com", nil
	case "AWS::StackName":
		return t.stack, nil
	case "AWS::NoValue":
		return nothing{}, nil
	}
	if p := member(member(t.root, "Parameters"), name); p != nil {
		return t.parameter(n, name, p)
	}
	queue, err := t.queueName(n, name)
	return wire.QueueURL("https://sqs."+t.account.Region+".amazonaws.com", t.account.ID, queue), err
}

// parameter is what a parameter is when nobody gives it.
func (t *template) parameter(n *yaml.Node, name string, p *yaml.Node) (any, error) {
	kind, byDefault := member(p, "Type"), member(p, "Default")
	switch {
	case byDefault == nil:
		return nil, at(n, "the parameter %s has no default: add one", name)
	case kind != nil && strings.HasPrefix(kind.Value, "AWS::SSM::"):
		return nil, at(n, "the value of parameter %s is stored in AWS", name)
	case kind != nil && (kind.Value == "CommaDelimitedList" || strings.HasPrefix(kind.Value, "List<")):
		var list []any
		for item := range strings.SplitSeq(byDefault.Value, ",") {
			list = append(list, strings.TrimSpace(item))
		}
		return list, nil
	}
	return byDefault.Value, nil
}

// attribute is what {Fn::GetAtt: [resource, attribute]} is.
func (t *template) attribute(n *yaml.Node) (any, error) {
	resource, attribute, _ := strings.Cut(n.Value, ".")
	if len(n.Content) == 2 {
		resource, attribute = n.Content[0].Value, n.Content[1].Value
	}
	queue, err := t.queueName(n, resource)
	if err != nil {
		return nil, err
	}
	switch attribute {
	case "Arn":
		return t.arn(queue), nil
	case "QueueName":
		return queue, nil
	case "QueueUrl":
		return t.refer(n, resource)
	}
	return nil, at(n, "unknown queue attribute %q: use Arn, QueueName or QueueUrl", attribute)
}

var variable = regexp.MustCompile(`\$\{[^}]*\}`)

// substitute is what {Fn::Sub: text} is, or {Fn::Sub: [text, variables]}.
func (t *template) substitute(n *yaml.Node) (any, error) {
	text, own := n.Value, map[string]any{}
	if n.Kind == yaml.SequenceNode && len(n.Content) == 2 {
		var err error
		if text, err = t.text(n.Content[0]); err != nil {
			return nil, err
		}
		if own, err = t.fields(follow(n.Content[1])); err != nil {
			return nil, err
		}
	}
	var failure error
	text = variable.ReplaceAllStringFunc(text, func(found string) string {
		name := strings.TrimSpace(found[2 : len(found)-1])
		if literal, is := strings.CutPrefix(name, "!"); is {
			return "${" + literal + "}"
		}
		value, known := own[name]
		var err error
		switch {
		case known:
		case strings.Contains(name, "."):
			value, err = t.attribute(&yaml.Node{Kind: yaml.ScalarNode, Value: name, Line: n.Line})
		default:
			value, err = t.refer(n, name)
		}
		if failure == nil {
			failure = err
		}
		return textOf(value)
	})
	return text, failure
}

// holds says whether a condition that the template names is true.
func (t *template) holds(n *yaml.Node) (bool, error) {
	condition := member(member(t.root, "Conditions"), n.Value)
	if condition == nil {
		return false, at(n, "the condition %s is not defined", n.Value)
	}
	v, err := t.value(condition)
	return v == true, err
}

// choose is what {Fn::If: [condition, then, else]} is. The other value may be one that cannot be known.
func (t *template) choose(n *yaml.Node) (any, error) {
	if len(n.Content) != 3 {
		return nil, at(n, "the function If takes a condition and two values")
	}
	holds, err := t.holds(follow(n.Content[0]))
	if err != nil {
		return nil, err
	}
	if holds {
		return t.value(n.Content[1])
	}
	return t.value(n.Content[2])
}

// find is what {Fn::FindInMap: [map, first, second]} is.
func (t *template) find(n *yaml.Node) (any, error) {
	found := member(t.root, "Mappings")
	for _, key := range n.Content {
		name, err := t.text(key)
		if err != nil {
			return nil, err
		}
		if found = member(found, name); found == nil {
			return nil, at(n, "Mappings has no key %s", name)
		}
	}
	if found == nil {
		return nil, at(n, "the template has no Mappings")
	}
	return t.value(found)
}

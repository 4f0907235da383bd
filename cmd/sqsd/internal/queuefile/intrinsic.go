package queuefile

import (
	"cmp"
	"encoding/base64"
	"regexp"
	"strconv"
	"strings"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/wire"
)

// loop binds the identifier of an Fn::ForEach. It is nil outside any loop.
type loop struct {
	name  string
	value *tree.Value
	outer *loop
}

func (l *loop) get(name string) *tree.Value {
	for ; l != nil; l = l.outer {
		if l.name == name {
			return l.value
		}
	}
	return nil
}

// eval returns v with its intrinsic functions replaced by their results, each computed when it is used. AWS::NoValue is absent, and a
// function that fails is unresolved.
func (t *template) eval(v *tree.Value, l *loop) *tree.Value {
	if v == nil {
		return nil
	}
	if !v.IsDeferred() && v.Kind() == tree.Scalar && !strings.Contains(v.Text(), "{") {
		return t.scalar(v)
	}

	return v.Defer(func() *tree.Value {
		switch v := v.Resolve(); v.Kind() {
		case tree.Scalar:
			return t.interpolated(v)
		case tree.List:
			list := v.NewList()
			for _, item := range v.Entries() {
				list.Append(t.eval(item, l))
			}
			return list
		case tree.Map:
			if name, argument := function(v); name != "" {
				return t.call(v.Pos, name, argument, l)
			}
			m := v.NewMap()
			t.evalEntries(m, v, l)
			return m
		}
		return v
	})
}

// scalar applies the booleans of YAML 1.1, which CloudFormation implements.
func (t *template) scalar(v *tree.Value) *tree.Value {
	if t.service == nil && v.IsBare() {
		switch v.Text() {
		case "yes", "Yes", "YES", "on", "On", "ON":
			return v.NewBare("true")
		case "no", "No", "NO", "off", "Off", "OFF":
			return v.NewBare("false")
		}
	}
	return v
}

var (
	yamlInteger     = regexp.MustCompile(`^\+?(0x[0-9a-fA-F_]+|0b[01_]+|0o[0-7_]+|[0-9][0-9_]*(:[0-5]?[0-9]){0,3}(\.0*)?)$`)
	serviceVariable = regexp.MustCompile(`\$\{(self|opt|sls|env|param|file)[:(]`)
)

// integer converts YAML's other notations of an integer to decimal: 0x3C, 1_209_600, and in YAML 1.1 also 074 and 1:00.
func (t *template) integer(v *tree.Value) *tree.Value {
	text := v.Text()
	if !v.IsBare() || !yamlInteger.MatchString(text) || (t.service != nil && strings.Contains(text, ":")) {
		return v
	}

	digits, _, isFloat := strings.Cut(strings.ReplaceAll(strings.TrimPrefix(text, "+"), "_", ""), ".")
	base := 0
	if !strings.ContainsAny(digits, "xbo") && (t.service != nil || isFloat || strings.ContainsAny(digits, ":89")) {
		base = 10
	}

	// Colons separate digits in base 60: 1:30 is 90.
	var n int64
	for part := range strings.SplitSeq(digits, ":") {
		digit, err := strconv.ParseInt(part, base, 32)
		if err != nil {
			return v
		}
		n = 60*n + digit
	}

	if decimal, err := strconv.ParseInt(digits, 10, 64); err == nil && decimal != n {
		v.Warnf("%s is the octal number %d in YAML 1.1: remove the leading zero if you mean %d", text, n, decimal)
	}
	return v.NewBare(strconv.FormatInt(n, 10))
}

// interpolated handles the placeholders that a string outside Fn::Sub may contain.
func (t *template) interpolated(v *tree.Value) *tree.Value {
	switch text := v.Text(); {
	case strings.Contains(text, "{{resolve:"):
		return t.resolveDynamic(v)
	case t.service != nil && strings.Contains(text, "#{AWS::"): // the syntax of the plugin serverless-pseudo-parameters
		return t.substitute(v.NewString(strings.ReplaceAll(text, "#{", "${")), nil, nil)
	case t.service == nil && serviceVariable.MatchString(text):
		return v.Unresolvedf("%q has a Serverless Framework variable: pass the serverless.yml that includes this file", text)
	}
	return t.scalar(v)
}

const forEachPrefix = "Fn::ForEach::"

// function returns the name and argument of the function that a mapping calls, or "".
func function(m *tree.Value) (name string, argument *tree.Value) {
	if m.Len() != 1 {
		return "", nil
	}

	for key, argument := range m.Entries() {
		name, isCall := strings.CutPrefix(key.Name, "Fn::")
		// A policy statement has a Condition too, but its value is a mapping.
		if (isCall && !strings.HasPrefix(key.Name, forEachPrefix)) || name == "Ref" || (name == "Condition" && argument.Kind() == tree.Scalar) {
			return name, argument
		}
	}
	return "", nil
}

var notAlphanumeric = regexp.MustCompile(`[^A-Za-z0-9]+`)

// evalEntries adds the entries of from to m, and unrolls Fn::ForEach among them.
func (t *template) evalEntries(m, from *tree.Value, l *loop) {
	from.Enter()
	defer from.Leave()
	for key, v := range from.Entries() {
		for l := l; l != nil && strings.Contains(key.Name, "{"); l = l.outer {
			key.Name = replace(key.Pos, key.Name, "${"+l.name+"}", l.value.Text())
			key.Name = replace(key.Pos, key.Name, "&{"+l.name+"}", notAlphanumeric.ReplaceAllString(l.value.Text(), ""))
		}

		switch {
		case strings.HasPrefix(key.Name, forEachPrefix):
			if unresolved := t.unroll(m, v, l); unresolved != nil {
				m.Set(key, unresolved)
			}
		case key.Name == "Fn::Transform":
			m.Set(key, key.Unresolvedf("macros are not run"))
		default:
			m.Set(key, t.eval(v, l))
		}
	}
}

// unroll adds the entries of an Fn::ForEach to m. If it cannot add all of them, it returns an unresolved value with the reason.
func (t *template) unroll(m, args *tree.Value, l *loop) (unresolved *tree.Value) {
	name := args.Index(0).Text()
	collection := t.eval(args.Index(1), l)
	body := args.Index(2)
	if collection.Err() != nil {
		return collection
	}
	if name == "" || collection.Kind() != tree.List || body.Kind() != tree.Map {
		return args.Unresolvedf("Fn::ForEach takes an identifier, a list and a mapping")
	}

	for _, item := range collection.Items() {
		if item.Kind() == tree.Scalar {
			t.evalEntries(m, body, &loop{name, item, l})
		} else {
			unresolved = item.Unresolvedf("%s", cmp.Or(item.Reason(), "Fn::ForEach takes a list of strings"))
		}
	}
	return unresolved
}

// replace is strings.ReplaceAll within the budget.
func replace(at tree.Pos, text, old, new string) string {
	return at.Join(split(at, text, old).Items(), new).Text()
}

func split(at tree.Pos, text, separator string) *tree.Value {
	list := at.NewList()
	for part := range strings.SplitSeq(text, separator) {
		list.Append(at.NewString(part))
	}
	return list
}

func boolean(at tree.Pos, b bool) *tree.Value { return at.NewBare(strconv.FormatBool(b)) }

// call evaluates a function. It evaluates only the arguments that it needs: the branch that Fn::If does not take may be unresolved.
func (t *template) call(at tree.Pos, name string, argument *tree.Value, l *loop) *tree.Value {
	if name == "Sub" && strings.Contains(argument.Text(), "{{resolve:") { // the reference's name may have variables
		return t.resolveDynamic(t.substitute(argument, nil, l))
	}

	args := t.eval(argument, l).Resolve()
	if args.Kind() == tree.Unresolved {
		return args
	}

	switch first := args.Index(0); {
	case name == "Ref" && args.Kind() == tree.Scalar:
		return t.ref(at, args.Text(), l)
	case name == "Condition":
		return t.condition(at, args)
	case name == "Sub" && args.Kind() == tree.Scalar:
		return t.substitute(args, nil, l)
	case name == "GetAtt" && args.Kind() == tree.Scalar:
		return t.getAtt(at, args.Text())
	case name == "ImportValue" && args.Kind() == tree.Scalar:
		return t.imported(at, args.Text(), "Fn::ImportValue needs another stack")
	case name == "GetStackOutput":
		return t.stackOutput(at, args)
	case name == "Transform", name == "GetAZs", name == "Cidr":
		return at.Unresolvedf("Fn::%s needs AWS", name)
	case first.Kind() == tree.Unresolved && name != "And" && name != "Or":
		return first
	case name == "Sub" && first.Kind() == tree.Scalar:
		return t.substitute(first, args.Index(1), l)
	case name == "GetAtt" && args.Len() == 2:
		path := at.Join(args.Items(), ".")
		if path.Err() != nil {
			return path
		}
		return t.getAtt(at, path.Text())
	case name == "If" && args.Len() == 3 && first != nil:
		return choose(t.condition(at, first), args)
	case name == "FindInMap" && args.Len() >= 3:
		return t.findInMap(at, args)
	case name == "Select" && args.Len() == 2:
		return selectItem(at, first, args.Index(1))
	case name == "And", name == "Or":
		return logical(at, args.Items(), name == "Or")
	}
	return pureFunction(at, name, args)
}

func choose(condition, args *tree.Value) *tree.Value {
	switch {
	case condition.Err() != nil:
		return condition
	case condition.Text() == "true":
		return args.Index(1)
	}
	return args.Index(2)
}

func selectItem(at tree.Pos, index, list *tree.Value) *tree.Value {
	if list.Err() != nil {
		return list
	}
	if i, err := strconv.Atoi(index.Text()); err == nil && i >= 0 && i < list.Len() && list.Kind() == tree.List {
		return list.Index(i)
	}
	return at.Unresolvedf("Fn::Select has no item %q", index.Text())
}

// logical evaluates Fn::Or or Fn::And. One operand with the decisive value settles the result, even if others are unresolved.
func logical(at tree.Pos, operands []*tree.Value, decisive bool) *tree.Value {
	result := boolean(at, !decisive)
	for _, v := range operands {
		switch b, ok := parseBool(v.Text()); {
		case v.Err() != nil:
			result = v
		case !ok:
			result = v.Unresolvedf("expected a condition")
		case b == decisive:
			return boolean(at, b)
		}
	}
	return result
}

// pureFunction evaluates a function that needs all of its arguments and nothing else.
func pureFunction(at tree.Pos, name string, args *tree.Value) *tree.Value {
	a, b := args.Index(0), args.Index(1)
	switch {
	case name == "Length" && args.Kind() == tree.List:
		return at.NewBare(strconv.Itoa(len(args.Items())))
	case name == "Base64" && args.Kind() == tree.Scalar:
		return at.NewString(base64.StdEncoding.EncodeToString([]byte(args.Text())))
	case name == "ToJsonString":
		return args // wherever SQS takes JSON, a mapping becomes JSON anyway
	case b.Kind() == tree.Unresolved:
		return b
	case name == "Not" && args.Len() == 1 && a.Kind() == tree.Scalar:
		return boolean(at, a.Text() != "true")
	case name == "Equals" && args.Len() == 2:
		return boolean(at, equal(a, b))
	case name == "Join" && a.Kind() == tree.Scalar && b.Kind() == tree.List:
		return at.Join(b.Items(), a.Text())
	case name == "Split" && a.Text() != "" && b.Kind() == tree.Scalar:
		return split(at, b.Text(), a.Text())
	}
	return at.Unresolvedf("the function %s is unknown or has invalid arguments", name)
}

func equal(a, b *tree.Value) bool {
	if a.Kind() <= tree.Scalar && b.Kind() <= tree.Scalar {
		return a.Text() == b.Text()
	}
	x, _ := a.JSON()
	y, _ := b.JSON()
	return x == y
}

// ref evaluates Ref.
func (t *template) ref(at tree.Pos, name string, l *loop) *tree.Value {
	switch name {
	case "AWS::AccountId":
		return at.NewString(t.accountID())
	case "AWS::Region":
		return at.NewString(t.account.Region)
	case "AWS::Partition":
		return at.NewString("aws")
	case "AWS::URLSuffix":
		return at.NewString("amazonaws.com")
	case "AWS::StackName":
		return t.stackName
	case stackIDName:
		return t.stackID(at)
	case "AWS::NotificationARNs":
		return at.Unresolvedf("%s needs AWS", name)
	case "AWS::NoValue":
		return nil
	}

	if v := l.get(name); v != nil {
		return v
	}
	if t.parameters.Peek(name) != nil {
		return t.parameter(at, name)
	}
	return t.attributeOf(at, name, "")
}

// parameter returns the value of a declared parameter.
func (t *template) parameter(at tree.Pos, name string) *tree.Value {
	kind := t.parameters.Get(name, "Type").Text()
	v := t.parameters.Get(name, "Default")
	switch given, ok := t.Params[name]; {
	case ok:
		v = at.NewString(given)
	case strings.HasPrefix(kind, "AWS::SSM::Parameter::Value"):
		return at.Unresolvedf("the value of parameter %s is stored in AWS: pass --%sparam %s=VALUE", name, t.FlagPrefix, name)
	case t.stackParameters[name].IsSet():
		v = t.stackParameters[name]
	case !v.IsSet():
		return at.Unresolvedf("parameter %s has no default: pass --%sparam %s=VALUE", name, t.FlagPrefix, name)
	}

	if v.Kind() != tree.Scalar {
		return v
	}
	if !strings.Contains(kind, "CommaDelimitedList") && !strings.Contains(kind, "List<") {
		if kind == "Number" {
			v = t.integer(v)
		}
		return at.NewString(v.Text())
	}

	list := at.NewList()
	for item := range strings.SplitSeq(v.Text(), ",") {
		list.Append(at.NewString(strings.TrimSpace(item)))
	}
	return list
}

// getAtt evaluates Fn::GetAtt for "resource.attribute".
func (t *template) getAtt(at tree.Pos, path string) *tree.Value {
	id, attribute, _ := strings.Cut(path, ".")
	if attribute == "" {
		return at.Unresolvedf("GetAtt of %s names no attribute", id)
	}
	return t.attributeOf(at, id, attribute)
}

// attributeOf returns an attribute of a queue or topic, or with an empty name what Ref returns.
func (t *template) attributeOf(at tree.Pos, id, attribute string) *tree.Value {
	if t.inTriggers {
		if function := t.functionOf(at, id); function != nil {
			return function
		}
	}

	resource := t.resources.Get(id)
	switch kind := resource.Get("Type"); {
	case resource == nil:
		return at.Unresolvedf("%s is neither a parameter nor a resource", id)
	case kind.Err() != nil:
		return kind
	case kind.Text() != queueType && kind.Text() != topicType:
		return t.imported(at, strings.TrimSuffix(id+"."+attribute, "."), id+" is not a queue or topic, so it does not exist here")
	}

	if name := resource.Get("Condition"); name.IsSet() {
		if holds := t.condition(at, name); holds.Err() != nil {
			return holds
		} else if holds.Text() != "true" {
			return at.Unresolvedf("%s is not created, because the condition %s is false", id, name.Text())
		}
	}

	if resource.Get("Type").Text() == topicType {
		return t.topicAttribute(at, id, attribute, resource)
	}

	var prefix string
	switch attribute {
	case "Arn":
		prefix = t.arn("")
	case "QueueUrl", "":
		prefix = wire.QueueURL("https://sqs."+t.account.Region+".amazonaws.com", t.account.ID, "")
	case "QueueName":
	default:
		return at.Unresolvedf("unknown queue attribute %q: use Arn, QueueName or QueueUrl", attribute)
	}
	return at.Join([]*tree.Value{at.NewString(prefix), t.queueName(at, id, resource)}, "")
}

// substitute evaluates Fn::Sub. variables may be nil.
func (t *template) substitute(format, variables *tree.Value, l *loop) *tree.Value {
	at := format.Pos
	var parts []*tree.Value
	for rest := format.Text(); rest != ""; {
		before, after, _ := strings.Cut(rest, "${")
		name, after, closed := strings.Cut(after, "}")
		if !closed {
			parts = append(parts, at.NewString(rest))
			break
		}

		name = strings.TrimSpace(name)
		v := variables.Get(name)
		switch {
		case v != nil:
		case strings.HasPrefix(name, "!"):
			v = at.NewString("${" + name[1:] + "}")
		case strings.Contains(name, "."):
			v = t.getAtt(at, name)
		default:
			v = t.ref(at, name, l)
		}

		parts = append(parts, at.NewString(before))
		rest = after
		if v.Kind() != tree.Absent {
			parts = append(parts, v)
		}
	}
	return at.Join(parts, "")
}

// condition returns "true", "false" or an unresolved value for a condition's name.
func (t *template) condition(at tree.Pos, name *tree.Value) *tree.Value {
	if name.Err() != nil {
		return name
	}
	v := t.conditions.Get(name.Text())
	if v == nil {
		return at.Unresolvedf("the condition %q is not defined", name.Text())
	}
	return logical(at, []*tree.Value{v}, true)
}

// booleanKeys are the spellings of the mapping keys that YAML 1.1 reads as booleans.
var booleanKeys = map[string][]string{
	"true":  {"True", "TRUE", "yes", "Yes", "YES", "on", "On", "ON"},
	"false": {"False", "FALSE", "no", "No", "NO", "off", "Off", "OFF"},
}

// findInMap evaluates Fn::FindInMap, with the optional {DefaultValue: …} as its fourth argument.
func (t *template) findInMap(at tree.Pos, args *tree.Value) *tree.Value {
	found := t.mappings
	for i := range 3 {
		key := args.Index(i)
		if key.Err() != nil {
			return key
		}

		next := found.Get(key.Text())
		for _, spelling := range booleanKeys[key.Text()] {
			if next == nil {
				next = found.Get(spelling)
			}
		}
		found = next
		if found != nil {
			continue
		}

		if fallback := args.Index(3).Peek("DefaultValue"); fallback != nil {
			return fallback
		}
		return at.Unresolvedf("Mappings has no key %q", key.Text())
	}
	return found
}

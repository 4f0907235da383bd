package queuefile

import (
	"cmp"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/wire"
)

const queueType = "AWS::SQS::Queue"

// template interprets a CloudFormation or SAM template.
type template struct {
	*reader
	stackName *tree.Value
	// inService is set for the resources of a Serverless Framework file, which the framework reads as YAML 1.2.
	inService bool
	// stackParameters are the parameter values that such a file sets.
	stackParameters map[string]*tree.Value
	// The sections, with their functions evaluated on demand.
	parameters, mappings, conditions, resources *tree.Value
}

func (r *reader) readTemplate(root *tree.Value) error {
	r.file.WarnDuplicates()
	if r.Stage != "" {
		root.Warnf("a CloudFormation template has no stage: pass --%sparam NAME=%s for its stage parameter", r.FlagPrefix, r.Stage)
	}
	t := &template{reader: r, stackName: r.stackNameOfFile(root.Pos)}
	t.load(root)
	if err := t.checkParams(root); err != nil {
		return err
	}
	return t.readResources(root)
}

var notInStackName = regexp.MustCompile(`[^A-Za-z0-9_-]+`)

// stackNameOfFile returns the stack name from the options, or else from the file's name. CDK writes a stack to STACK.template.json.
func (r *reader) stackNameOfFile(at tree.Pos) *tree.Value {
	return at.Defer(func() *tree.Value {
		if r.StackName != "" {
			return at.NewString(r.StackName)
		}
		name := filepath.Base(r.file.Name)
		name, fromCDK := strings.CutSuffix(strings.TrimSuffix(name, filepath.Ext(name)), ".template")
		name = notInStackName.ReplaceAllString(strings.TrimSuffix(name, ".nested"), "-")
		if !fromCDK {
			at.Warnf("assuming the stack name %s, after the file: pass --%sstack-name to choose another", name, r.FlagPrefix)
		}
		return at.NewString(name)
	})
}

func (t *template) load(root *tree.Value) {
	t.parameters, t.mappings = t.eval(root.Get("Parameters"), nil), t.eval(root.Get("Mappings"), nil)
	t.conditions, t.resources = t.eval(root.Get("Conditions"), nil), t.eval(root.Get("Resources"), nil)
}

// checkParams rejects the parameters that CloudFormation would reject, because a typo would silently leave a default in effect.
func (t *template) checkParams(root *tree.Value) error {
	for _, name := range slices.Sorted(maps.Keys(t.Params)) {
		declared := t.parameters.Get(name)
		if declared == nil {
			var names []string
			for key := range t.parameters.Entries() {
				names = append(names, key.Name)
			}
			return root.Errorf("the template has no parameter %s; it has %s", name, cmp.Or(strings.Join(names, ", "), "none"))
		}
		var allowed []string
		for _, v := range declared.Get("AllowedValues").Items() {
			allowed = append(allowed, v.Text())
		}
		given := t.parameter(declared.Pos, name)
		for _, v := range append(given.Items(), given) {
			if v.Kind() == tree.Scalar && allowed != nil && !slices.Contains(allowed, v.Text()) {
				return declared.Errorf("parameter %s must be one of %s, not %q", name, strings.Join(allowed, ", "), v.Text())
			}
		}
	}
	return nil
}

// readResources reads queues, topics, subscriptions and policies, and warns about other resources that would create queues.
func (t *template) readResources(root *tree.Value) error {
	t.warnAboutSections(root)
	if !t.resources.IsSet() {
		return nil
	}
	if err := t.resources.Expect(tree.Map, "Resources"); err != nil {
		return tree.Skip(err, "all resources")
	}
	var links []func() error // of the resources that refer to queues and topics
	for id, resource := range t.resources.Fields() {
		var err error
		link := func(what string, read func(tree.Key, *tree.Value) error) {
			links = append(links, func() error { return tree.Skip(read(id, resource), what+" "+id.Name) })
		}
		switch kind := resource.Get("Type"); {
		case kind.Err() != nil:
			err = kind.Err()
		case kind.Text() == queueType:
			err = t.readQueue(id, resource)
		case kind.Text() == queueType+"Policy", kind.Text() == "AWS::SQS::QueueInlinePolicy":
			link("policy", t.readPolicy)
		case kind.Text() == topicType:
			err = t.readTopic(id, resource)
		case kind.Text() == topicType+"Policy", kind.Text() == topicType+"InlinePolicy":
			link("policy", t.readTopicPolicy)
		case kind.Text() == subscriptionType:
			link("subscription", t.readSubscriptionResource)
		default:
			t.warnAboutResource(id, resource)
		}
		if err := tree.Skip(err, "resource "+id.Name); err != nil {
			return err
		}
	}
	for _, link := range links {
		if err := link(); err != nil {
			return err
		}
	}
	return nil
}

func (t *template) warnAboutSections(root *tree.Value) {
	for key, section := range root.Entries() {
		if !section.IsDeferred() && section.Peek("Type").Text() == queueType {
			key.Warnf("skipping queue %s, which is outside Resources: check its indentation", key.Name)
		}
	}
	transform := root.Get("Transform")
	for _, v := range append(transform.Items(), transform) {
		name := cmp.Or(v.Text(), v.Peek("Name").Text())
		if name != "" && (!strings.HasPrefix(name, "AWS::") || name == "AWS::Include") {
			v.Warnf("the macro %s is not run: any queues that it adds are missing", name)
		}
	}
}

// warnAboutResource warns about a resource that is not a queue, if ignoring it makes a difference to queues.
func (t *template) warnAboutResource(id tree.Key, resource *tree.Value) {
	var reason string
	switch kind := resource.Get("Type").Text(); {
	case kind == "AWS::CloudFormation::Stack", kind == "AWS::Serverless::Application", kind == "AWS::CloudFormation::StackSet",
		strings.HasSuffix(kind, "::MODULE"):
		reason = "the queues of a nested stack or module are not created; run sqsd queue apply on its template"
	case strings.HasPrefix(kind, "AWS::Serverless::") && generatesQueue(resource.Get("Properties")):
		reason = "the queue that SAM generates for it is not created; declare that queue as a resource"
	case strings.Contains(strings.ToUpper(kind), "SQS"):
		reason = "its type is not " + queueType
	case kind == "" && (!t.inService || resource.Get("Properties", "QueueName") != nil): // a service may override a generated resource
		reason = "it has no Type; check its indentation"
	default:
		return
	}
	if created, err := t.isCreated(resource); created || err != nil {
		id.Warnf("skipping resource %s: %s", id.Name, reason)
	}
}

// generatesQueue reports whether SAM adds a queue for the properties of a function or state machine.
func generatesQueue(properties *tree.Value) bool {
	isImplicit := func(target *tree.Value, arn string) bool {
		return target.Get("Type").Text() == "SQS" && target.Peek(arn) == nil
	}
	for _, event := range properties.Get("Events").Fields() {
		event = event.Get("Properties")
		if event.Get("SqsSubscription").Text() == "true" || isImplicit(event.Get("DeadLetterConfig"), "Arn") {
			return true
		}
	}
	destinations := properties.Get("EventInvokeConfig", "DestinationConfig")
	return isImplicit(destinations.Get("OnSuccess"), "Destination") || isImplicit(destinations.Get("OnFailure"), "Destination")
}

// isCreated evaluates the condition of a resource.
func (t *template) isCreated(resource *tree.Value) (bool, error) {
	name := resource.Get("Condition")
	if !name.IsSet() {
		return true, nil
	}
	holds := t.condition(name.Pos, name)
	return holds.Text() == "true", holds.Err()
}

func (t *template) queueName(at tree.Pos, id string, resource *tree.Value) *tree.Value {
	return resourceName(at, id, resource, "QueueName", wire.AttrFIFOQueue)
}

// resourceName returns the name of a queue or topic. Without one it gets its logical ID, to which AWS would add a random suffix.
func resourceName(at tree.Pos, id string, resource *tree.Value, nameProperty, fifoProperty string) *tree.Value {
	if name := resource.Get("Properties", nameProperty); name.IsSet() && (name.Kind() != tree.Scalar || name.Text() != "") {
		return name
	}
	fifo := resource.Get("Properties", fifoProperty)
	if fifo.Err() != nil {
		return fifo
	}
	suffix := ""
	if is, _ := parseBool(fifo.Text()); is {
		suffix = ".fifo"
	}
	const hash = 8 // CDK ends its long IDs with a hash that makes them unique
	if room := wire.MaxQueueNameLength - len(suffix); len(id) > room {
		id = id[:room-hash] + id[len(id)-hash:]
	}
	return at.NewString(id + suffix)
}

var resourceAttributes = []string{
	"Type", "Properties", "Condition", "DependsOn", "Metadata", "DeletionPolicy", "UpdateReplacePolicy", "CreationPolicy", "UpdatePolicy",
	"Description", "Version", "Connectors",
}

func (t *template) readQueue(id tree.Key, resource *tree.Value) error {
	if created, err := t.isCreated(resource); !created {
		return err
	}
	name := t.queueName(id.Pos, id.Name, resource)
	if err := name.Expect(tree.Scalar, "QueueName"); err != nil {
		return tree.Skip(err, "queue "+id.Name)
	}
	for key := range resource.Entries() {
		if !slices.Contains(resourceAttributes, key.Name) {
			key.Warnf("ignoring %s of %s: the settings of a queue belong under Properties", key.Name, id.Name)
		}
	}
	q := newQueue(id.Pos, name.Text())
	err := eachField(resource.Get("Properties"), "Properties", func(property string, v *tree.Value) error {
		switch {
		case !v.IsSet():
			if !t.inService { // the framework removes null properties, so that a variable can fall back to null
				v.Warnf("ignoring %s of queue %s, which has no value", property, q.name)
			}
			return nil
		case property == "QueueName":
			return nil
		case property == "Tags":
			return tree.Skip(q.setTags(v), "the tags of queue "+q.name)
		}
		return tree.Skip(q.set(property, t.integer(v)), property+" of queue "+q.name)
	})
	if err != nil {
		return err
	}
	return t.add(q)
}

// setTags reads a list of {Key: …, Value: …}, or the mapping that SAM's resources use.
func (q *queue) setTags(tags *tree.Value) error {
	set := func(key string, v *tree.Value) error {
		if v.IsSet() && v.Kind() != tree.Scalar {
			return tree.Skip(v.Expect(tree.Scalar, "tag "+key), "tag "+key+" of queue "+q.name)
		}
		return q.tag(key, v.Text())
	}
	if tags.Kind() == tree.Map {
		return eachField(tags, "Tags", set)
	}
	for _, tag := range tags.Items() {
		key := tag.Get("Key")
		if key == nil {
			return tag.Errorf("a tag needs Key and Value")
		}
		err := key.Expect(tree.Scalar, "Key")
		if err == nil {
			err = set(key.Text(), tag.Get("Value"))
		}
		if err := tree.Skip(err, "a tag of queue "+q.name); err != nil {
			return err
		}
	}
	return tags.Expect(tree.List, "Tags")
}

// readPolicy attaches a policy resource to its queues. A policy that SQS would reject is skipped: it often has placeholders for resources
// that do not exist here.
func (t *template) readPolicy(id tree.Key, resource *tree.Value) error {
	if created, err := t.isCreated(resource); !created {
		return err
	}
	document := resource.Get("Properties", "PolicyDocument")
	urls := cmp.Or(resource.Get("Properties", "Queues"), resource.Get("Properties", "Queue"))
	if !document.IsSet() || !urls.IsSet() {
		return id.Unresolvedf("it needs Queues and PolicyDocument").Err()
	}
	text, err := textOf(document, "PolicyDocument")
	if err != nil {
		return err
	}
	set := &wire.SetQueueAttributesRequest{Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: text}}}
	if err := wire.Validate(set); err != nil {
		return document.Unresolvedf("%s", err.Text).Err()
	}
	targets := []*tree.Value{urls}
	if urls.Kind() == tree.List {
		targets = urls.Items()
	}
	for _, url := range targets {
		text := url.Text()
		q := t.byName[text[strings.LastIndexByte(text, '/')+1:]]
		if q == nil {
			url.Warnf("skipping a queue of policy %s: %s", id.Name, cmp.Or(url.Reason(), text+" is not the URL of a queue in this file"))
			continue
		}
		if _, replaces := q.request.Attributes.Get(wire.AttrPolicy); replaces {
			id.Warnf("policy %s replaces an earlier policy of queue %s", id.Name, q.name)
		}
		q.request.Attributes = q.request.Attributes.With(wire.AttrPolicy, set.Attributes[0].Value)
	}
	return nil
}

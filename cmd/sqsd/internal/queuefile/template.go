package queuefile

import (
	"cmp"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/queuefile/serverless"
	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/wire"
)

const queueType = "AWS::SQS::Queue"

// template interprets a CloudFormation or SAM template.
type template struct {
	*reader
	stackName *tree.Value
	// service is set for the resources of a Serverless Framework file, which the framework reads as YAML 1.2.
	service *serverless.Service
	// stackParameters are the parameter values that such a file sets.
	stackParameters map[string]*tree.Value
	// The sections, with their functions evaluated on demand.
	parameters, mappings, conditions, resources, globals *tree.Value
	// links read what refers to queues and topics, once all of those are known.
	links []func()
	// triggerReaders run after the links, with inTriggers set.
	triggerReaders []func()
	inTriggers     bool
	// events are those of SAM functions that have been read.
	events map[tree.Key]bool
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

	err := t.readResources(root)
	t.link()
	return err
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
	t.events = map[tree.Key]bool{}
	t.globals = t.eval(root.Get("Globals"), nil)
	t.parameters = t.eval(root.Get("Parameters"), nil)
	t.mappings = t.eval(root.Get("Mappings"), nil)
	t.conditions = t.eval(root.Get("Conditions"), nil)
	t.resources = t.eval(root.Get("Resources"), nil)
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

// readResources reads queues and topics, and leaves subscriptions and policies to [template.link].
func (t *template) readResources(root *tree.Value) error {
	warnAboutMacros(root.Get("Transform"))
	if globals := root.Get("Globals", "Function"); generatesDestination(globals) {
		globals.Warnf("skipping Globals: %s", undeclaredDestination)
	}

	if t.resources.IsSet() && t.resources.Kind() != tree.Map {
		return t.skipUnresolved(t.resources.Expect(tree.Map, "Resources"), "all resources")
	}

	for id, resource := range t.resources.Fields() {
		t.expandSAM(id, resource)
	}
	for id, resource := range t.resources.Fields() {
		if err := t.readResource(id, resource); err != nil {
			return err
		}
	}

	t.skipMisplaced(root, "Metadata", "extensions")
	return nil
}

// readResource passes a resource to the interpreter for its type. Only an invalid queue can reject the file: the other resources often use
// features that sqsd lacks, or have placeholders for resources that do not exist here.
func (t *template) readResource(id tree.Key, resource *tree.Value) error {
	kind := resource.Get("Type")
	switch kind.Text() {
	case queueType:
		queue := ID{Queue: t.queueName(id.Pos, id.Name, resource).Text()}
		return t.reject(t.readIfCreated(id, resource, t.readQueue, queue), "queue "+cmp.Or(queue.Queue, id.Name), queue)
	case topicType:
		topic := ID{Topic: t.topicName(id.Pos, id.Name, resource).Text()}
		t.skip(t.readIfCreated(id, resource, t.readTopic, topic), "topic "+cmp.Or(topic.Topic, id.Name), topic)
	case subscriptionType:
		t.links = append(t.links, func() { t.linkSubscription(id, resource) })
	case queueType + "Policy", queueType + "InlinePolicy", topicType + "Policy", topicType + "InlinePolicy":
		t.links = append(t.links, func() { t.linkPolicy(id, resource) })
	case "AWS::Lambda::EventSourceMapping":
		t.deferTrigger(func() { t.readMapping(id, resource) })
	default:
		if kind.Err() == nil {
			t.warnAboutResource(id, resource)
		}
	}
	return t.reject(kind.Err(), "resource "+id.Name)
}

// readIfCreated calls an interpreter, unless the resource's condition is false. A key that it does not read is a fault of the subjects.
func (t *template) readIfCreated(id tree.Key, resource *tree.Value, read func(tree.Key, *tree.Value) error, subjects ...ID) error {
	created, err := t.isCreated(resource)
	if err != nil {
		return err
	}
	if !created {
		t.disabled = append(t.disabled, disabledResource{id, resource.Get("Condition").Text()})
		return nil
	}

	if err := read(id, resource); err != nil {
		return err
	}
	for _, key := range unreadKeys(resource, resourceAttributes...) {
		t.omitKey(key, "resource "+id.Name, subjects...)
	}
	return nil
}

func (t *template) link() {
	for _, read := range t.links {
		read()
	}
	t.readTriggers()
}

// oneOrMore returns the items of a list, or any other value as the only item.
func oneOrMore(v *tree.Value) []*tree.Value {
	if v.IsSet() && v.Kind() != tree.List {
		return []*tree.Value{v}
	}
	return v.Items()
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
	if longest := wire.MaxQueueNameLength - len(suffix); len(id) > longest {
		id = id[:longest-hash] + id[len(id)-hash:]
	}
	return at.NewString(id + suffix)
}

// eachProperty is like [eachField], but warns about the properties without a value instead of visiting them.
func (t *template) eachProperty(properties *tree.Value, what string, visit func(name string, v *tree.Value) error) error {
	return eachField(properties, "Properties", func(name string, v *tree.Value) error {
		if v.IsSet() {
			return visit(name, v)
		}
		if t.service == nil { // the framework removes null properties, so that a variable can fall back to null
			v.Warnf("ignoring %s of %s, which has no value", name, what)
		}
		return nil
	})
}

func (t *template) readQueue(id tree.Key, resource *tree.Value) error {
	name := t.queueName(id.Pos, id.Name, resource)
	if err := name.Expect(tree.Scalar, "QueueName"); err != nil {
		return err
	}

	q := newQueue(id.Pos, name.Text())
	if err := t.setProperties(q, resource.Get("Properties")); err != nil {
		return err
	}
	return t.add(q)
}

func (t *template) setProperties(q *queue, properties *tree.Value) error {
	what := q.id().String()
	return t.eachProperty(properties, what, func(property string, v *tree.Value) error {
		switch property {
		case "QueueName":
			return nil
		case "Tags":
			return tree.Skip(t.readTags(v, q.id(), q.tag), "the tags of "+what)
		}
		t.checkMembers(q.id(), property, v)
		return t.omitUnresolved(q.set(property, t.integer(v)), property, q.id())
	})
}

// readTags reads a list of {Key: …, Value: …}, or the mapping that SAM's resources use. It continues after an invalid item.
func (r *reader) readTags(tags *tree.Value, id ID, add func(key, value string) error) (invalid error) {
	what := id.String()
	set := func(key string, v *tree.Value) error {
		switch {
		case !v.IsSet() || v.Kind() == tree.Scalar:
			return add(key, v.Text())
		case wire.IsSettingTag(key):
			return r.omitUnresolved(v.Expect(tree.Scalar, "tag "+key), "tag "+key, id)
		}
		return tree.Skip(v.Expect(tree.Scalar, "tag "+key), "tag "+key+" of "+what)
	}

	if tags.Kind() == tree.Map {
		if tags.Len() == 2 && tags.Peek("Key") != nil && tags.Peek("Value") != nil {
			tags.Warnf(`%s gets two tags, named Key and Value: write "- Key:" for one tag`, what)
		}
		return eachField(tags, "Tags", set)
	}

	for _, tag := range tags.Items() {
		var err error
		if key, value := tag.Get("Key"), tag.Get("Value"); key == nil {
			err = tag.Errorf("a tag needs Key and Value")
		} else if err = key.Expect(tree.Scalar, "Key"); err == nil {
			err = set(key.Text(), value)
		}
		invalid = cmp.Or(invalid, tree.Skip(err, "a tag of "+what))
	}
	return cmp.Or(invalid, tags.Expect(tree.List, "Tags"))
}

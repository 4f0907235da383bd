package queuefile

import (
	"cmp"
	"strconv"
	"strings"

	"sqsd/cmd/sqsd/internal/queuefile/serverless"
	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/wire"
)

// isService reports whether root is a Serverless Framework configuration.
func isService(root *tree.Value) bool {
	resources := root.Peek("resources")
	return (root.Peek("service") != nil && root.Peek("provider") != nil) || root.Peek("provider").Peek("name") != nil ||
		root.Peek("service").Kind() == tree.Scalar || cmp.Or(resources.Index(0), resources).Peek("Resources") != nil
}

// readService reads the CloudFormation resources and the Lift constructs of a Serverless Framework configuration.
func (r *reader) readService(root *tree.Value) error {
	r.file.WarnDuplicates()
	if syntax := root.Get("provider", "variableSyntax"); strings.HasPrefix(syntax.Text(), `\${{`) {
		return syntax.Errorf("a custom variableSyntax is not supported: pass the output of serverless print instead")
	}

	service := serverless.Load(r.file, root, serverless.Inputs{
		Stage: r.Stage, Params: r.Params, LookupEnv: r.lookupEnv, Region: r.account.Region, AccountID: r.accountID, FlagPrefix: r.FlagPrefix,
		Import: r.imported,
	})

	t := &template{reader: r, service: service, stackName: service.StackName(), stackParameters: map[string]*tree.Value{}}
	for _, p := range root.Get("provider", "stackParameters").Items() {
		t.stackParameters[p.Get("ParameterKey").Text()] = p.Peek("ParameterValue")
	}
	if r.StackName != "" {
		t.stackName = root.NewString(r.StackName)
	}

	merged, err := r.mergeResources(root)
	if err != nil {
		return cmp.Or(service.Err(), err)
	}
	t.load(merged)

	var queueEvents []*tree.Value
	service.Leniently(func() { queueEvents = t.expandEvents(root) })
	if err := cmp.Or(t.readResources(merged), t.readConstructs(root), service.Err()); err != nil {
		return cmp.Or(service.Err(), err)
	}

	service.Leniently(func() {
		for _, event := range queueEvents {
			t.skip(t.readQueueEvent(event), "the queue of an sqs event")
		}
		t.link()
	})

	t.skipMisplaced(root, "resources", "custom")
	if tags := root.Get("provider").Peek("stackTags"); tags != nil {
		tags.Warnf("ignoring stackTags: queues and topics get only their own Tags")
	}
	return nil
}

// mergeResources returns the template in resources, which may be a list of templates to merge.
func (r *reader) mergeResources(root *tree.Value) (*tree.Value, error) {
	var templates, sections []*tree.Value
	for _, fragment := range oneOrMore(root.Get("resources")) {
		if !fragment.IsSet() {
			continue
		}

		err := fragment.Expect(tree.Map, "resources")
		if section := fragment.Get("Resources"); err == nil && section.IsSet() {
			if err = section.Expect(tree.Map, "Resources"); err == nil {
				sections = append(sections, section)
			}
		}
		if err == nil {
			templates = append(templates, fragment)
		} else if err := r.skipUnresolved(err, "these resources"); err != nil {
			return nil, err
		}
	}

	merged := tree.MergeMaps(root.Pos, templates...)
	if extensions := merged.Get("extensions"); extensions.Kind() == tree.Map {
		sections = append(sections, extensions)
	}
	// Merging the sections in one step keeps the cost linear in the number of fragments.
	merged.Set(tree.Key{Pos: root.Pos, Name: "Resources"}, tree.MergeMaps(root.Pos, sections...))
	return merged, nil
}

// readConstructs reads the queue constructs of the Lift plugin, which the framework's own SQS examples use.
func (t *template) readConstructs(root *tree.Value) error {
	err := eachField(root.Get("constructs"), "constructs", func(id string, construct *tree.Value) error {
		err := construct.Get("type").Err()
		if construct.Get("type").Text() == "queue" {
			err = t.readQueueConstruct(id, construct, root.Get("functions"))
		}
		return t.reject(err, "construct "+id)
	})
	return t.skipUnresolved(err, "the constructs")
}

// readQueueConstruct adds a queue and its dead-letter queue, with the names and defaults of Lift's src/constructs/aws/Queue.ts.
func (t *template) readQueueConstruct(id string, construct, functions *tree.Value) error {
	fifo, err := boolOf(construct.Get("fifo"), "fifo")
	if err = cmp.Or(err, t.stackName.Expect(tree.Scalar, "the stack name")); err != nil {
		return err
	}

	base, suffix := t.stackName.Text()+"-"+id, ""
	if fifo {
		suffix = ".fifo"
	}
	q := newQueue(construct.Pos, base+suffix)
	dlq := newQueue(construct.Pos, base+"-dlq"+suffix)
	dlq.attributes[wire.AttrMessageRetentionPeriod] = strconv.Itoa(wire.MaxRetentionSeconds)
	if fifo {
		q.attributes[wire.AttrContentBasedDedup] = "true"
	}
	err = t.extend(dlq, construct.Get("extensions", "dlq"))

	number := func(v *tree.Value, name string, byDefault int) (_ int, isKnown bool) {
		if !v.IsSet() {
			return byDefault, true
		}

		n, invalid := strconv.Atoi(v.Text())
		if invalid != nil {
			reason := cmp.Or(v.Err(), v.Errorf("%s must be a whole number", name))
			err = cmp.Or(err, t.omitUnresolved(reason, name, q.id()))
		}
		return n, invalid == nil
	}

	function, worker := id+"Worker", construct.Get("worker")
	if worker.Kind() == tree.Scalar {
		function, worker = worker.Text(), functions.Get(worker.Text())
	}
	t.deferTrigger(func() { t.addServiceTrigger(constructTrigger(q.name, construct), function, worker) })

	timeout, knowsTimeout := number(worker.Get("timeout"), "timeout", 6)
	window, knowsWindow := number(construct.Get("maxBatchingWindow"), "maxBatchingWindow", 0)
	if knowsTimeout && knowsWindow {
		q.attributes[wire.AttrVisibilityTimeout] = strconv.Itoa(6*timeout + window)
	}

	delay, knowsDelay := number(construct.Get("delay"), "delay", 0)
	if knowsDelay && construct.Get("delay").IsSet() {
		q.attributes[wire.AttrDelaySeconds] = strconv.Itoa(delay)
	}

	maxRetries, knowsRetries := number(construct.Get("maxRetries"), "maxRetries", 3)
	if knowsRetries {
		err = cmp.Or(err, t.redriveTo(q, construct.Pos, dlq.name, strconv.Itoa(maxRetries)))
	}

	err = cmp.Or(err, t.extend(q, construct.Get("extensions", "queue")))
	for _, name := range []string{"encryption", "alarm"} {
		if v := construct.Get(name); v.IsSet() {
			v.Warnf("ignoring %s of construct %s", name, id)
		}
	}
	warnAboutUnread(construct, "construct "+id, "worker", "extensions", "batchSize", "maxConcurrency", "encryptionKey")
	if err == nil {
		err = cmp.Or(t.add(dlq), t.add(q))
	}
	return t.reject(err, "construct "+id, q.id(), dlq.id())
}

// extend sets the CloudFormation properties with which a construct overrides those of its queue.
func (t *template) extend(q *queue, extension *tree.Value) error {
	properties := t.eval(extension, nil).Get("Properties")
	if name := properties.Get("QueueName"); name.IsSet() {
		if err := name.Expect(tree.Scalar, "QueueName"); err != nil {
			return err
		}
		q.name = name.Text()
	}
	return t.setProperties(q, properties)
}

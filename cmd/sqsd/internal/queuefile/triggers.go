package queuefile

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/lambda"
	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/cmd/sqsd/internal/worker"
	"sqsd/wire"
)

// Trigger is an SQS trigger of a Lambda function. The server does not run it.
type Trigger struct {
	Function string
	args     []string
}

// Command returns the command that runs the trigger against the function's local emulator. endpoint is the server's.
func (t Trigger) Command(endpoint string) string {
	return fmt.Sprintf("sqsd worker %s --endpoint %s", strings.Join(t.args, " "), text.ShellQuote(endpoint))
}

// trigger is the declaration of a trigger in any format. Its values may be nil.
type trigger struct {
	at                                                      tree.Pos
	function, queue                                         *tree.Value
	enabled, batchSize, responseTypes, concurrency, timeout *tree.Value
	// settings may have unsupported keys, and others that are not among known. known is nil if another interpreter warns of those.
	settings *tree.Value
	known    []string
}

// unsupportedSettings says what the worker does instead.
var unsupportedSettings = map[string]string{
	"FilterCriteria": noFilter, "filterPatterns": noFilter,
	"MaximumBatchingWindowInSeconds": noWindow, "maximumBatchingWindow": noWindow, "maxBatchingWindow": noWindow,
	"ProvisionedPollerConfig": "has a fixed concurrency", "MetricsConfig": "reports no metrics", "KmsKeyArn": noFilter,
}

// mappingKeys and eventKeys are the other settings of a trigger in a template and in a Serverless Framework file.
var (
	mappingKeys = []string{
		"Queue", "EventSourceArn", "FunctionName", "Enabled", "BatchSize", "FunctionResponseTypes", "ScalingConfig", "Tags",
	}
	eventKeys = []string{"arn", "queueName", "enabled", "batchSize", "functionResponseType", "maximumConcurrency"}
)

const noFilter, noWindow = "passes every message to the function", "does not wait to fill a batch"

func (t *template) deferTrigger(read func()) { t.triggerReaders = append(t.triggerReaders, read) }

// readTriggers comes last, because references to functions resolve differently for it.
func (t *template) readTriggers() {
	usedAccount := t.usesAccount // a trigger needs only the name in an ARN
	t.inTriggers = true
	for _, read := range t.triggerReaders {
		read()
	}
	t.usesAccount = usedAccount
}

func (t *template) addTrigger(d trigger) {
	function := d.function.Text()
	if _, name, isARN := strings.Cut(function, ":function:"); isARN {
		function = name
	}
	function, _, _ = strings.Cut(cmp.Or(function, "FUNCTION"), ":") // emulators have no aliases

	what := "the trigger of function " + function
	queue := lastPart(d.queue.Text())
	switch enabled, given := parseBool(d.enabled.Text()); {
	case given && !enabled:
		d.at.Warnf("skipping %s: it is disabled", what)
		return
	case !wire.IsQueueName(queue), strings.Contains(d.queue.Text(), ":sns:"):
		tree.Warn(cmp.Or(d.queue.Err(), d.at.Errorf("it needs the ARN of a queue, not %q", d.queue.Text())), what)
		return
	case t.defined[ID{Queue: queue}] == nil:
		d.at.Warnf("%s reads queue %s, which this file does not create", what, queue)
	}

	if d.function.Text() == "" {
		d.at.Warnf("cannot resolve the function that queue %s triggers: replace FUNCTION in its worker command", queue)
	}
	if strings.HasPrefix(queue, "-") {
		queue = t.arn(queue) // not a flag
	}

	target := url.URL{Scheme: "http", Host: t.emulator(), Path: lambda.InvokePath(function)}
	args := []string{text.ShellQuote(queue), "--lambda", text.ShellQuote(target.String())}
	if t.service != nil {
		args = append(args, "--allow-empty-response")
	}
	t.triggers = append(t.triggers, Trigger{function, append(args, d.flags(what)...)})
}

// emulator returns the address of "sam local start-lambda" or of serverless-offline.
func (t *template) emulator() string {
	if t.service == nil {
		return "127.0.0.1:3001"
	}
	return "localhost:" + cmp.Or(t.service.Root.Get("custom", "serverless-offline", "lambdaPort").Text(), "3002")
}

func (d *trigger) flags(what string) (flags []string) {
	number := func(v *tree.Value, name string, limit int) int {
		n, err := strconv.Atoi(v.Text())
		if v.IsSet() && (err != nil || n < 1) {
			tree.Warn(cmp.Or(v.Err(), v.Errorf("it must be a positive integer")), name+" of "+what)
			return 0
		}
		if n > limit {
			v.Warnf("reducing %s of %s from %d to %d, the limit of sqsd worker", name, what, n, limit)
		}
		return min(n, limit)
	}

	if n := number(d.batchSize, "the batch size", lambda.MaxBatchSize); n > 0 {
		flags = append(flags, fmt.Sprint("--batch-size ", n))
	}
	tree.Warn(d.enabled.Err(), "the enabled setting of "+what)
	for _, v := range oneOrMore(d.responseTypes) {
		if v.Text() == "ReportBatchItemFailures" {
			flags = append(flags, "--report-batch-item-failures")
		} else {
			tree.Warn(cmp.Or(v.Err(), v.Errorf("it must be ReportBatchItemFailures, not %q", v.Text())), "the response type of "+what)
		}
	}

	if n := number(d.concurrency, "the concurrency", worker.MaxConcurrency); n > 0 {
		flags = append(flags, fmt.Sprint("--concurrency ", n))
	}
	// The emulator enforces the function's timeout. The worker's must outlast that and a cold start.
	const coldStart, byDefault, limit = 30, int(worker.DefaultTimeout / time.Second), int(worker.MaxTimeout / time.Second)

	if n := number(d.timeout, "the timeout", limit-coldStart) + coldStart; n > byDefault {
		flags = append(flags, fmt.Sprintf("--timeout %ds", n))
	}

	for key, v := range d.settings.Entries() {
		if instead := unsupportedSettings[key.Name]; instead != "" && v.IsSet() && v.Text() != "0" {
			key.Warnf("%s of %s is not supported: sqsd worker %s", key.Name, what, instead)
		} else if instead == "" && d.known != nil && !slices.Contains(d.known, key.Name) {
			warnAboutKey(key, what)
		}
	}
	return flags
}

// readMapping reads an AWS::Lambda::EventSourceMapping, unless its source is a stream or a broker.
func (t *template) readMapping(id tree.Key, resource *tree.Value) {
	properties := resource.Get("Properties")
	if slices.ContainsFunc([]string{"StartingPosition", "Topics", "Queues"}, func(key string) bool { return properties.Get(key).IsSet() }) {
		return
	}
	if source := properties.Get("EventSourceArn"); !strings.HasPrefix(source.Text(), "arn:") || strings.Contains(source.Text(), ":sqs:") {
		t.addMapping(id.Pos, resource, properties.Get("FunctionName"), source, properties, mappingKeys)
	}
}

// addMapping adds a trigger with the properties of a mapping, which SAM's events share. owner is the resource that declares it.
func (t *template) addMapping(at tree.Pos, owner, function, queue, properties *tree.Value, known []string) {
	created, err := t.isCreated(owner)
	tree.Warn(err, "a trigger")
	if created {
		t.addTrigger(trigger{
			at: at, function: function, queue: queue, settings: properties, known: known, enabled: properties.Get("Enabled"),
			batchSize: properties.Get("BatchSize"), responseTypes: properties.Get("FunctionResponseTypes"),
			concurrency: properties.Get("ScalingConfig", "MaximumConcurrency"),
			timeout:     cmp.Or(t.resources.Get(function.Text(), "Properties", "Timeout"), t.globals.Get("Function", "Timeout")),
		})
	}
}

// functionOf returns the logical ID, by which sam local knows a function, for the function or its alias or version. Otherwise it is nil.
func (t *template) functionOf(at tree.Pos, id string) *tree.Value {
	id, _, _ = strings.Cut(id, ".") // SAM's Function.Alias
	switch resource := t.resources.Get(id); resource.Get("Type").Text() {
	case "AWS::Lambda::Function", "AWS::Serverless::Function":
		return at.NewString(id)
	case "AWS::Lambda::Alias", "AWS::Lambda::Version":
		return resource.Get("Properties", "FunctionName")
	}
	return nil
}

// addServiceTrigger completes and adds the trigger of a function in a Serverless Framework file.
func (t *template) addServiceTrigger(d trigger, key string, function *tree.Value) {
	d.function = cmp.Or(function.Get("name"), t.service.FunctionName(key))
	d.timeout = cmp.Or(function.Get("timeout"), t.service.Root.Get("provider", "timeout"))
	t.addTrigger(d)
}

func eventTrigger(at tree.Pos, event *tree.Value) trigger {
	return trigger{
		at: at, queue: eventSource(event), settings: event, known: eventKeys, enabled: event.Get("enabled"), batchSize: event.Get("batchSize"),
		responseTypes: event.Get("functionResponseType"), concurrency: event.Get("maximumConcurrency"),
	}
}

func constructTrigger(queue string, c *tree.Value) trigger {
	return trigger{
		at: c.Pos, queue: c.NewString(queue), settings: c, batchSize: cmp.Or(c.Get("batchSize"), c.NewBare("1")),
		responseTypes: c.NewString("ReportBatchItemFailures"), concurrency: c.Get("maxConcurrency"),
	}
}

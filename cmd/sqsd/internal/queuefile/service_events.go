package queuefile

import (
	"cmp"
	"regexp"
	"strings"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
	"sqsd/wire"
)

// messagingPlugin matches the names of plugins that generate or edit queues or topics, and of their events and settings.
var messagingPlugin = regexp.MustCompile(`(?i)sqs|sns|queue|topic|dead-letter|dlq|additional-stacks|ifelse`)

// readPlugins warns about what plugins would create. It reports whether serverless-offline-sqs, or a fork, creates the queues of events.
func readPlugins(root *tree.Value) (autoCreate bool) {
	plugins := root.Get("plugins")
	for _, plugin := range append(plugins.Items(), plugins.Peek("modules").Items()...) {
		if name := plugin.Text(); messagingPlugin.MatchString(name) && !strings.Contains(name, "offline") {
			plugin.Warnf("the plugin %s is not run, although it may add or change queues or topics", name)
		} else if messagingPlugin.MatchString(name) {
			tree.Warn(root.Get("custom").Err(), "the settings of "+name)
		}
	}

	for plugin, settings := range root.Get("custom").Entries() {
		if !messagingPlugin.MatchString(plugin.Name) || !strings.Contains(strings.ToLower(plugin.Name), "offline") {
			continue
		}

		enabled, err := boolOf(settings.Get("autoCreate"), "autoCreate")
		tree.Warn(err, "autoCreate of "+plugin.Name)
		autoCreate = autoCreate || enabled
		for key := range settings.Entries() {
			if key.Name == "queues" || key.Name == "topics" || key.Name == "subscriptions" {
				key.Warnf("ignoring %s of %s: the plugin is not run; declare them as resources", key.Name, plugin.Name)
			}
		}
	}
	return autoCreate
}

// expandEvents adds the topics that the framework creates for the events of functions. It returns the events whose queues a plugin creates.
func (t *template) expandEvents(root *tree.Value) (queueEvents []*tree.Value) {
	autoCreate := readPlugins(root)
	for _, functions := range oneOrMore(root.Get("functions")) {
		tree.Warn(functions.Err(), "the events of these functions")
		for function, definition := range functions.Fields() {
			for _, event := range oneOrMore(definition.Get("events")) {
				tree.Warn(event.Err(), "events of function "+function.Name)
				for kind, v := range event.Entries() {
					switch {
					case kind.Name == "sns":
						t.expandTopicEvent(kind.Pos, function.Name, t.eval(v, nil))
					case kind.Name == "sqs":
						event := t.eval(v, nil)
						t.deferTrigger(func() { t.addServiceTrigger(eventTrigger(kind.Pos, event), function.Name, definition) })
						if autoCreate {
							queueEvents = append(queueEvents, event)
						}
					case messagingPlugin.MatchString(kind.Name):
						kind.Warnf("skipping event %s of function %s: it needs a plugin, or is indented wrongly", kind.Name, function.Name)
					}
				}
			}
		}
	}

	return queueEvents
}

// expandTopicEvent follows the framework's compile/events/sns.js: an event without an ARN creates its topic.
func (t *template) expandTopicEvent(at tree.Pos, function string, event *tree.Value) {
	at.Warnf("skipping the subscription of function %s: %s", function, onlyQueues)
	if event.Peek("arn") != nil || strings.HasPrefix(event.Text(), "arn:") {
		return
	}

	name := cmp.Or(event.Get("topicName"), event)
	id := notAlphanumeric.ReplaceAllString(name.Text(), "")
	if id == "" {
		tree.Warn(cmp.Or(name.Err(), at.Errorf("the event needs topicName or arn")), "the topic of function "+function)
		return
	}

	id = "SNSTopic" + strings.ToUpper(id[:1]) + id[1:]
	if t.resources.Get(id, "Properties", "TopicName") == nil || t.resources.Get(id, "Type") == nil {
		t.generate(tree.Key{Pos: at, Name: id}, topicType, property{"TopicName", name}, property{"DisplayName", event.Get("displayName")})
	}
}

// readQueueEvent adds the queue of an event, as the autoCreate of serverless-offline-sqs does.
func (t *template) readQueueEvent(event *tree.Value) error {
	if enabled, given := parseBool(event.Get("enabled").Text()); given && !enabled {
		return nil
	}

	source := eventSource(event)
	name := lastPart(source.Text()) // such an ARN often has placeholders for the region and the account
	if !wire.IsQueueName(name) {
		return cmp.Or(source.Err(), event.Errorf("it needs the arn or queueName of a queue, not %q", source.Text()))
	}
	return t.imply(event.Pos, name)
}

// eventSource returns the ARN or the name of an sqs event's queue.
func eventSource(event *tree.Value) *tree.Value {
	source := cmp.Or(event.Get("arn"), event)
	if source.Kind() != tree.Scalar {
		source = cmp.Or(event.Get("queueName"), source)
	}
	return source
}

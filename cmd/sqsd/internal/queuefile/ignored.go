package queuefile

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
)

// unreadKeys returns the keys of a declaration, at any depth, that its interpreter did not read. harmless lists the top-level keys that
// do not affect queues or topics.
func unreadKeys(declaration *tree.Value, harmless ...string) (keys []tree.Key) {
	skipped := map[tree.Key]bool{}
	for key := range declaration.Entries() {
		skipped[key] = slices.Contains(harmless, key.Name)
	}

	declaration.Walk(func(key tree.Key, _ *tree.Value, unread bool) bool {
		if skipped[key] {
			return false
		}
		if unread {
			keys = append(keys, key)
		}
		return !unread
	})
	return keys
}

// warnAboutUnread names the [unreadKeys] of a declaration whose own tool ignores them too, or that declares no queue or topic.
func warnAboutUnread(declaration *tree.Value, what string, harmless ...string) {
	for _, key := range unreadKeys(declaration, harmless...) {
		warnAboutKey(key, what)
	}
}

func warnAboutKey(key tree.Key, what string) {
	key.Warnf("ignoring %s of %s: the key has no meaning here; check its spelling and indentation", key.Name, what)
}

// resourceAttributes are the keys that every resource may have.
var resourceAttributes = []string{
	"Type", "Condition", "DependsOn", "Metadata", "DeletionPolicy", "UpdateReplacePolicy", "CreationPolicy", "UpdatePolicy", "Description",
	"Version", "Connectors",
}

var messagingType = regexp.MustCompile(`(?i)::(SQS|SNS)|SQS|\bSNS\b`)

// isMessagingResource reports whether v declares an SQS or SNS resource. A reference to one, as in a SAM connector, has other keys.
func isMessagingResource(v *tree.Value) bool {
	if kind := v.Literal("Type"); !strings.HasPrefix(kind, "AWS::") || !messagingType.MatchString(kind) {
		return false
	}

	plain := true
	for key := range v.Entries() {
		if key.Name == "Properties" {
			return true
		}
		plain = plain && slices.Contains(resourceAttributes, key.Name)
	}
	return plain
}

// skipMisplaced names the SQS and SNS resources and the SAM events that are out of place. It ignores the given sections.
func (t *template) skipMisplaced(root *tree.Value, skipped ...string) {
	placed := map[tree.Key]bool{}
	for id := range root.Get("Resources").Entries() {
		placed[id] = true
	}

	root.Walk(func(key tree.Key, v *tree.Value, _ bool) bool {
		if !placed[key] && isMessagingResource(v) {
			var hidden []ID
			if strings.HasPrefix(v.Literal("Type"), "AWS::SNS::") {
				hidden = append(hidden, someSubscription(""))
			}
			t.skip(key.Errorf("it is not directly under Resources; check its indentation"), "resource "+key.Name, hidden...)
		}
		if !t.events[key] && v.Literal("Type") == "SNS" && v.Peek("Properties") != nil {
			err := key.Errorf("it is not directly under the Events in a function's Properties; check its indentation")
			t.skip(err, "event "+key.Name, someSubscription(""))
		}
		return !slices.Contains(skipped, key.Name) && !strings.HasPrefix(key.Name, "Fn::")
	})
}

func warnAboutMacros(transform *tree.Value) {
	for _, v := range oneOrMore(transform) {
		name := cmp.Or(v.Text(), v.Peek("Name").Text())
		if name != "" && (!strings.HasPrefix(name, "AWS::") || name == "AWS::Include") {
			v.Warnf("the macro %s is not run: any queues or topics that it adds are missing", name)
		}
	}
}

// warnAboutResource warns about a resource without an interpreter, if ignoring it makes a difference to queues or topics.
func (t *template) warnAboutResource(id tree.Key, resource *tree.Value) {
	has := func(property string) bool { return resource.Get("Properties", property) != nil }
	report := tree.Warn
	var reason string
	switch kind := resource.Get("Type").Text(); {
	case kind == "AWS::CloudFormation::Stack", kind == "AWS::Serverless::Application", kind == "AWS::CloudFormation::StackSet",
		strings.HasSuffix(kind, "::MODULE"):
		reason = "the queues and topics of a nested stack or module are not created; run sqsd queue apply on its template"
	case strings.HasPrefix(kind, "AWS::Serverless::") && generatesDestination(resource.Get("Properties")):
		reason = undeclaredDestination
	case strings.HasPrefix(kind, "AWS::") && messagingType.MatchString(kind):
		report = tree.Fault
		reason = "sqsd does not know the type " + kind
	case messagingType.MatchString(kind):
		reason = "sqsd does not know the type " + kind
	case kind != "":
		return
	case t.service == nil || slices.ContainsFunc([]string{"QueueName", "Queues", "TopicName", "TopicArn", "Topics", "Subscription"}, has):
		report = tree.Fault
		reason = "it has no Type; check its indentation"
	default:
		return // a service may override a resource that the framework generates
	}

	if created, err := t.isCreated(resource); created || err != nil {
		report(id.Errorf("%s", reason), "resource "+id.Name)
	}
}

package queuefile

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
)

// warnAboutUnread names the keys of a declaration, at any depth, that its interpreter did not read. harmless lists the top-level keys that
// do not affect queues or topics.
func warnAboutUnread(declaration *tree.Value, what string, harmless ...string) {
	skipped := map[tree.Key]bool{}
	for key := range declaration.Entries() {
		skipped[key] = slices.Contains(harmless, key.Name)
	}

	declaration.Walk(func(key tree.Key, _ *tree.Value, unread bool) bool {
		if skipped[key] {
			return false
		}
		if unread {
			warnAboutKey(key, what)
		}
		return !unread
	})
}

func warnAboutKey(key tree.Key, what string) {
	key.Warnf("ignoring %s of %s: the key has no meaning here; check its spelling and indentation", key.Name, what)
}

// warnAboutMembers names the unknown keys of an attribute that the server takes as JSON, and in which it would overlook them.
func warnAboutMembers(v *tree.Value, attribute string, known ...string) {
	for key := range v.Fields() {
		if !slices.Contains(known, key.Name) {
			warnAboutKey(key, attribute)
		}
	}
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

// warnAboutMisplaced names the SQS and SNS resources and the SAM events that are out of place. It skips the given sections.
func (t *template) warnAboutMisplaced(root *tree.Value, skipped ...string) {
	placed := map[tree.Key]bool{}
	for id := range root.Get("Resources").Entries() {
		placed[id] = true
	}

	root.Walk(func(key tree.Key, v *tree.Value, _ bool) bool {
		if !placed[key] && isMessagingResource(v) {
			key.Warnf("skipping resource %s, which is not directly under Resources: check its indentation", key.Name)
		}
		if !t.events[key] && v.Literal("Type") == "SNS" && v.Peek("Properties") != nil {
			key.Warnf("skipping event %s, which is not directly under the Events in a function's Properties: check its indentation", key.Name)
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
	var reason string
	switch kind := resource.Get("Type").Text(); {
	case kind == "AWS::CloudFormation::Stack", kind == "AWS::Serverless::Application", kind == "AWS::CloudFormation::StackSet",
		strings.HasSuffix(kind, "::MODULE"):
		reason = "the queues and topics of a nested stack or module are not created; run sqsd queue apply on its template"
	case strings.HasPrefix(kind, "AWS::Serverless::") && generatesDestination(resource.Get("Properties")):
		reason = undeclaredDestination
	case messagingType.MatchString(kind):
		reason = "sqsd does not know the type " + kind
	case kind != "":
		return
	case t.service == nil || slices.ContainsFunc([]string{"QueueName", "Queues", "TopicName", "TopicArn", "Topics", "Subscription"}, has):
		reason = "it has no Type; check its indentation"
	default:
		return // a service may override a resource that the framework generates
	}

	if created, err := t.isCreated(resource); created || err != nil {
		id.Warnf("skipping resource %s: %s", id.Name, reason)
	}
}

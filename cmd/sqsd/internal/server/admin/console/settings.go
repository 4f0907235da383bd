package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/wire"
)

var queueSettings = []setting{
	{Attribute: wire.AttrVisibilityTimeout, Title: "Visibility timeout",
		Rule: fmt.Sprintf("Seconds that a received message stays hidden, 0 to %d. Set it higher than the time to process a message.",
			wire.MaxVisibilityTimeout)},
	{Attribute: wire.AttrMessageRetentionPeriod, Title: "Message retention period",
		Rule: fmt.Sprintf("Seconds that the queue keeps a message that is not deleted, %d to %d. One day is 86400.",
			wire.MinRetentionSeconds, wire.MaxRetentionSeconds)},
	{Attribute: wire.AttrDelaySeconds, Title: "Delivery delay",
		Rule: fmt.Sprintf("Seconds until a new message becomes visible, 0 to %d.", wire.MaxDelaySeconds)},
	{Attribute: wire.AttrReceiveMessageWaitTime, Title: "Receive message wait time",
		Rule: fmt.Sprintf("Seconds that a receive waits for messages by default (long polling), 0 to %d.", wire.MaxWaitTimeSeconds)},
	{Attribute: wire.AttrMaximumMessageSize, Title: "Maximum message size",
		Rule: fmt.Sprintf("Size of the body and attributes in bytes, %d to %d.", wire.MinMaximumMessageSize, wire.MaxMessageBytes)},
	{Attribute: wire.AttrContentBasedDedup, Title: "Content-based deduplication", Choices: []string{"false", "true"}, fifo: true,
		Rule: "Treats messages that have no deduplication ID as duplicates if their bodies are identical."},
	{Attribute: wire.AttrDedupScope, Title: "Deduplication scope", Choices: []string{"queue", "messageGroup"}, fifo: true,
		Rule: "Detects duplicates across the whole queue, or within each message group."},
	{Attribute: wire.AttrFIFOThroughputLimit, Title: "FIFO throughput limit", Choices: []string{"perQueue", "perMessageGroupId"}, fifo: true,
		Rule: "Stored for compatibility; sqsd does not limit throughput. perMessageGroupId requires the deduplication scope messageGroup."},
	{Attribute: wire.AttrRedriveAllowPolicy, Title: "Redrive allow policy", IsJSON: true,
		Rule: "Which queues can use this queue as their dead-letter queue. Leave empty to allow all, " +
			`or enter {"redrivePermission":"denyAll"} or {"redrivePermission":"byQueue","sourceQueueArns":["…"]}.`},
	{Attribute: wire.AttrPolicy, Title: "Access policy", IsJSON: true,
		Rule: fmt.Sprintf("An IAM policy document of up to %d bytes. It takes effect immediately if the server enforces policies.",
			wire.MaxPolicyBytes)},
}

// settingsPage has the form for a queue's attributes and tags, with the user's input.
type settingsPage struct {
	queueHead
	attributeForm
	Extensions  attributeForm // the tags that are settings
	DeadLetters redriveFields
	DeadBefore  redriveFields
	Tags        []namedValue
	TagsBefore  []namedValue
	ARN         string
	current     wire.Pairs // the queue's attributes
}

// redriveFields are the form fields of a redrive policy.
type redriveFields struct{ Queue, Receives string }

// Rows returns the tags, followed by empty rows.
func (s *settingsPage) Rows() []namedValue { return withSpare(s.Tags, wire.MaxTags) }

func settings(v *visit, h *queueHead) page {
	s := &settingsPage{queueHead: *h}
	if err := v.readSettings(s); err != nil {
		return queueErrorPage(err)
	}

	p := page{template: "settings", title: h.Name, data: s}
	if v.Method != http.MethodPost {
		return p
	}

	isChanged, err := v.saveSettings(s)
	p.next = "settings?done=unchanged&name=" + h.Name
	if isChanged {
		p.next = "settings?done=saved&name=" + h.Name
	}
	return p.withError(err)
}

// saveSettings saves what the user has changed. Attributes and tags take separate requests, so it checks the tags before it saves anything.
func (v *visit) saveSettings(s *settingsPage) (isChanged bool, _ *wire.Error) {
	attributes, badAttributes := v.readAttributes(s)
	tags, badTags := s.readTags(v.Request)
	if err := cmp.Or(badAttributes, badTags); err != nil {
		return false, err
	}
	if len(attributes) == 0 {
		return !tags.isEmpty(), v.changeTags(tags)
	}

	if losses := s.losses(attributes); len(losses) > 0 {
		if err := v.confirm(confirmationOf(wire.Queue(s.Name), "Save changes", strings.Join(losses, " "))); err != nil {
			return false, err
		}
	}
	if _, err := v.do(&wire.SetQueueAttributesRequest{QueueRef: ref(s.Name), Attributes: attributes}); err != nil {
		return false, err
	}

	if err := v.changeTags(tags); err != nil {
		s.Before = s.Values
		s.DeadBefore = s.DeadLetters
		return true, wire.Errorf(err.Code, "The attributes were saved, but the other changes failed. %s", err.Text)
	}
	return true, nil
}

// readSettings fills the form with the queue's current settings.
func (v *visit) readSettings(s *settingsPage) *wire.Error {
	resp, err := v.do(&wire.GetQueueAttributesRequest{QueueRef: ref(s.Name)})
	if err != nil {
		return err
	}

	attributes := resp.(*wire.GetQueueAttributesResponse).Attributes
	applicable := slices.DeleteFunc(slices.Clone(queueSettings), func(a setting) bool { return a.fifo && !s.FIFO })
	s.attributeForm = newAttributeForm(applicable, attributes)
	s.DeadLetters = redriveOf(attributes)
	s.DeadBefore = s.DeadLetters
	s.current = attributes
	s.ARN, _ = attributes.Get(wire.AttrQueueARN)

	resp, err = v.do(&wire.ListQueueTagsRequest{QueueRef: ref(s.Name)})
	if err != nil {
		return err
	}
	tags := resp.(*wire.ListQueueTagsResponse).Tags
	s.Extensions = newAttributeForm(extensionFields(s.Name, attributes, tags), tags)
	for _, tag := range tags {
		s.Tags = append(s.Tags, namedValue{Name: tag.Name, Value: tag.Value})
	}
	s.TagsBefore = s.Tags
	return nil
}

// readAttributes takes the submitted attributes, and returns those that the user has changed.
func (v *visit) readAttributes(s *settingsPage) (wire.Pairs, *wire.Error) {
	changed := s.read(v.Request)
	s.DeadLetters = redriveFields{v.PostFormValue("dead-letters"), v.PostFormValue("receives")}
	s.DeadBefore = redriveFields{v.PostFormValue("was-dead-letters"), v.PostFormValue("was-receives")}
	if err := cmp.Or(s.checkDocuments(v.Request), removeUnits(changed)); err != nil || s.DeadLetters == s.DeadBefore {
		return changed, err
	}

	if v.PostForm.Has("was-dead-letters") && s.DeadBefore != redriveOf(s.current) { // its two fields are saved together
		return nil, staleEdit("Redrive policy")
	}
	policy, err := v.redrivePolicy(s.DeadLetters, s.DeadBefore)
	return changed.With(wire.AttrRedrivePolicy, policy), err
}

// losses describes what new attributes would destroy.
func (s *settingsPage) losses(changed wire.Pairs) (all []string) {
	seconds := func(attributes wire.Pairs) int {
		text, _ := attributes.Get(wire.AttrMessageRetentionPeriod)
		n, _ := strconv.Atoi(text)
		return n
	}

	if n := seconds(changed); n >= wire.MinRetentionSeconds && n < seconds(s.current) {
		all = append(all, fmt.Sprintf("Messages that are older than %d seconds will be deleted permanently.", n))
	}
	current, _ := s.current.Get(wire.AttrPolicy)
	if _, replaces := changed.Get(wire.AttrPolicy); replaces && current != "" {
		all = append(all, "The current access policy will be discarded. Clients and topics that only it allows will lose their access.")
	}
	return all
}

// redriveOf extracts the redrive policy from a queue's attributes.
func redriveOf(attributes wire.Pairs) redriveFields {
	text, _ := attributes.Get(wire.AttrRedrivePolicy)
	policy, err := wire.ParseRedrivePolicy(text)
	if err != nil {
		return redriveFields{}
	}
	_, _, name, _ := wire.ParseARN(policy.TargetARN)
	return redriveFields{name, strconv.Itoa(policy.MaxReceiveCount)}
}

// redrivePolicy returns the value of the RedrivePolicy attribute, or "" for no policy. before has the form's initial values.
func (v *visit) redrivePolicy(f, before redriveFields) (string, *wire.Error) {
	name := strings.TrimSpace(f.Queue)
	if name == "" && strings.TrimSpace(f.Receives) != "" && f.Receives != before.Receives {
		return "", wire.Errorf(wire.MissingParameter, "Maximum receives has no effect without a dead-letter queue. Enter both or neither.")
	}
	if name == "" {
		return "", nil
	}
	if !wire.IsQueueName(name) {
		return "", wire.BadValue("Dead-letter queue", name, "It must be a queue name.")
	}

	receives, err := number("Maximum receives", f.Receives)
	if err != nil {
		return "", err
	}
	if !receives.Set {
		return "", wire.Errorf(wire.MissingParameter, "Maximum receives is required for the dead-letter queue %s.", name)
	}
	return wire.RedrivePolicy{TargetARN: v.arn(name), MaxReceiveCount: int(receives.Value)}.String(), nil
}

// extensionFields returns a field for each of the [wire.QueueSettings] that a queue can have.
func extensionFields(queue string, attributes, tags wire.Pairs) (fields []setting) {
	for s := range wire.QueueSettings() {
		if !s.AppliesTo(queue) {
			continue
		}
		rule := s.Description()
		attribute, _ := attributes.Get(s.Name)
		tag, _ := tags.Get(s.Name)
		if fault := value.TagFault(queue, s.Name, tag, attribute); fault != "" {
			rule += " Not in effect: " + fault
		}
		fields = append(fields, setting{Attribute: s.Name, Title: s.Label, Rule: rule, IsName: true})
	}
	return fields
}

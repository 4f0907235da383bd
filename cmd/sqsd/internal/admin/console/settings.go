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

// settingsPage has the forms for a queue's attributes and tags, with the user's input.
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

	var err *wire.Error
	switch v.PostFormValue("form") {
	case "tags":
		err = v.saveTags(s)
	case "extensions":
		err = v.saveExtensions(s)
	default:
		err = v.saveAttributes(s)
	}

	p.next = "settings?done=saved&name=" + h.Name
	return p.withError(err)
}

// readSettings fills the forms with the queue's current settings.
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

// saveAttributes sets the attributes that the user has changed.
func (v *visit) saveAttributes(s *settingsPage) *wire.Error {
	req := &wire.SetQueueAttributesRequest{QueueRef: ref(s.Name), Attributes: s.read(v.Request)}
	s.DeadLetters = redriveFields{v.PostFormValue("dead-letters"), v.PostFormValue("receives")}
	s.DeadBefore = redriveFields{v.PostFormValue("was-dead-letters"), v.PostFormValue("was-receives")}
	if err := cmp.Or(s.checkDocuments(v.Request), removeUnits(req.Attributes)); err != nil {
		return err
	}

	if s.DeadLetters != s.DeadBefore {
		if v.PostForm.Has("was-dead-letters") && s.DeadBefore != redriveOf(s.current) { // its two fields are saved together
			return staleEdit("Redrive policy")
		}

		policy, err := v.redrivePolicy(s.DeadLetters)
		if err != nil {
			return err
		}
		req.Attributes = req.Attributes.With(wire.AttrRedrivePolicy, policy)
	}

	if len(req.Attributes) == 0 {
		return nil
	}
	if losses := s.losses(req.Attributes); len(losses) > 0 {
		if err := v.confirm(confirmationOf(wire.Queue(s.Name), "Save attributes", strings.Join(losses, " "))); err != nil {
			return err
		}
	}
	_, err := v.do(req)
	return err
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

// redrivePolicy returns the value of the RedrivePolicy attribute, or "" for no policy.
func (v *visit) redrivePolicy(f redriveFields) (string, *wire.Error) {
	name := strings.TrimSpace(f.Queue)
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

// saveTags sets the tags that the user has changed, and removes those that the user has cleared. That preserves concurrent changes.
func (v *visit) saveTags(s *settingsPage) *wire.Error {
	current := s.Tags
	s.Tags = rowsOf(v.Request, "tag")
	s.TagsBefore = initialTags(v.Request)

	set := &wire.TagQueueRequest{QueueRef: ref(s.Name)}
	for _, tag := range s.Tags {
		isUnedited := slices.ContainsFunc(s.TagsBefore, func(before namedValue) bool { return asSubmitted(before) == tag })
		// Setting an inactive tag again would activate it, which editing another tag must not do.
		repeatsSetting := wire.IsSettingTag(tag.Name) && slices.Contains(current, namedValue{Name: tag.Name, Value: tag.Value})
		if !isUnedited && !repeatsSetting {
			set.Tags = set.Tags.With(tag.Name, tag.Value)
		}
	}

	gone := &wire.UntagQueueRequest{QueueRef: ref(s.Name)}
	for _, before := range s.TagsBefore {
		if !slices.ContainsFunc(s.Tags, func(tag namedValue) bool { return tag.Name == before.Name || tag == asSubmitted(before) }) {
			gone.TagKeys = append(gone.TagKeys, before.Name)
		}
	}
	return v.changeTags(set, gone)
}

// initialTags returns the tags with which a form was filled. Unlike rowsOf, it keeps the spaces around a key, which its removal needs.
func initialTags(r *http.Request) (tags []namedValue) {
	values := r.PostForm["had-tag-value"]
	for i, key := range r.PostForm["had-tag"] {
		tag := namedValue{Name: key}
		if i < len(values) {
			tag.Value = values[i]
		}
		tags = append(tags, tag)
	}
	return tags
}

var lineBreaks = strings.NewReplacer("\r", "", "\n", "")

// asSubmitted returns the row of a tag that the user has not edited. A browser drops the line breaks from a text input.
func asSubmitted(tag namedValue) namedValue {
	return namedValue{Name: strings.TrimSpace(lineBreaks.Replace(tag.Name)), Value: lineBreaks.Replace(tag.Value)}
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

// saveExtensions sets the settings that the user has changed, and removes those that the user has cleared.
func (v *visit) saveExtensions(s *settingsPage) *wire.Error {
	set := &wire.TagQueueRequest{QueueRef: ref(s.Name)}
	gone := &wire.UntagQueueRequest{QueueRef: ref(s.Name)}
	for _, tag := range s.Extensions.read(v.Request) {
		if tag.Value == "" {
			gone.TagKeys = append(gone.TagKeys, tag.Name)
		} else {
			set.Tags = append(set.Tags, tag)
		}
	}
	return v.changeTags(set, gone)
}

// changeTags changes nothing if a tag is invalid.
func (v *visit) changeTags(set *wire.TagQueueRequest, gone *wire.UntagQueueRequest) (err *wire.Error) {
	if err := wire.CheckNewTags(set, nil); err != nil {
		return err
	}
	if err := wire.ValidateContent(set); err != nil {
		return err
	}

	if len(gone.TagKeys) > 0 {
		_, err = v.do(gone)
	}
	if err == nil && len(set.Tags) > 0 {
		_, err = v.do(set)
	}
	return err
}

package wire

import (
	"cmp"
	"slices"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// ValidateStored is [Validate] for the content of a backup, and accepts whatever a cluster can have stored.
//
// A policy must only be well-formed. The limits of requests do not apply to it, because they differ between releases, and because
// AddPermission and the rewriting of ARNs change it after its validation. A message is measured as it is stored, and may be a topic's copy,
// whose body may be empty. A queue may have the attributes that only the server sets, and [SettingTags] from before those had a meaning.
func ValidateStored(req Request) *Error {
	switch req := req.(type) {
	case *SendMessageRequest:
		send := *req
		send.exemptOldValues()
		return cmp.Or(send.checkStored(), send.checkMessage())
	case *SetTopicAttributesRequest:
		if req.Attribute.Name == AttrPolicy && isTopicPolicy(req.Attribute.Value) {
			return nil
		}
	case *CreateTopicRequest:
		defer exemptIf(isTopicPolicy, &req.Attributes, AttrPolicy)()
	case *SubscribeRequest:
		defer exemptIf(namesDeadLetterQueue, &req.Attributes, AttrRedrivePolicy)()
	}

	attributes, tags := queueDefinition(req)
	if attributes != nil {
		if err := checkExtensions(*attributes); err != nil {
			return err
		}
		defer exemptIf(isQueuePolicy, attributes, AttrPolicy)()
		defer hide(attributes, AttrPaused)()
	}

	for _, name := range SettingTags() {
		if attributes != nil {
			defer hide(attributes, name)()
		}
		if tags != nil {
			defer exemptIf(isTagValue, tags, name)()
		}
	}

	if err := req.(validator).required(); err != nil {
		return err
	}
	return ValidateContent(req)
}

// ValidateExceptPolicy is [ValidateContent] for a request that repeats its queue's stored policy, which must only be well-formed.
func ValidateExceptPolicy(req Request) *Error {
	if attributes, _ := queueDefinition(req); attributes != nil {
		defer exemptIf(isQueuePolicy, attributes, AttrPolicy)()
	}
	return ValidateContent(req)
}

// exemptOldValues replaces the values that only earlier releases accepted with valid ones. It does not modify the original attributes.
func (m *NewMessage) exemptOldValues() {
	m.MessageAttributes = slices.Clone(m.MessageAttributes)
	for i := range m.MessageAttributes {
		a := &m.MessageAttributes[i]
		if n, ok := parseNumber(a.StringValue); ok && n.isLimit() {
			a.StringValue = "1"
		}
	}

	m.MessageSystemAttributes = slices.Clone(m.MessageSystemAttributes)
	for i := range m.MessageSystemAttributes {
		if a := &m.MessageSystemAttributes[i]; IsTraceHeader(a.StringValue) {
			a.BinaryValue = nil
		}
	}
}

// isQueuePolicy reports whether text has the form that every release has required: JSON with statements that each allow or deny.
func isQueuePolicy(text string) bool {
	lacksEffect := func(statement jsontext.Value) bool {
		var s struct{ Effect string }
		return json.Unmarshal(statement, &s) != nil || !slices.Contains([]string{"Allow", "Deny"}, s.Effect)
	}

	p, err := parsePolicy(text)
	return err == nil && jsontext.Value(text).IsValid() && len(p.statements) > 0 && !slices.ContainsFunc(p.statements, lacksEffect)
}

func isTopicPolicy(text string) bool {
	_, why := topicPolicyOfAnySize(text)
	return why == ""
}

func namesDeadLetterQueue(redrivePolicy string) bool {
	return isQueueARN(DeadLetterARN(Pairs{{AttrRedrivePolicy, redrivePolicy}}))
}

// hide removes a pair, if it exists, until restore is called.
func hide(pairs *Pairs, name string) (restore func()) {
	value, found := pairs.Get(name)
	if !found {
		return func() {}
	}
	*pairs = pairs.Without(name)
	return func() { *pairs = pairs.With(name, value) }
}

// exemptIf gives a well-formed pair the empty value, which is valid, until restore is called. Validation explains any other value.
func exemptIf(isWellFormed func(string) bool, pairs *Pairs, name string) (restore func()) {
	value, found := pairs.Get(name)
	if !found || !isWellFormed(value) {
		return func() {}
	}
	*pairs = pairs.With(name, "")
	return func() { *pairs = pairs.With(name, value) }
}

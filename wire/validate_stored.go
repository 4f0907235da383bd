package wire

import "cmp"

// ValidateStored is [Validate] for the content of a backup. It accepts a message from a topic, a policy that version 0.1.0 accepted, the
// attributes that only the server sets, JSON of any shape, and [SettingTags] from before those had a meaning.
func ValidateStored(req Request) *Error {
	if req, ok := req.(*SendMessageRequest); ok {
		send := *req
		return cmp.Or(send.checkDelivered(), Validate(&send))
	}

	attributes, tags := queueDefinition(req)
	if attributes != nil {
		if err := checkExtensions(*attributes); err != nil {
			return err
		}
		if text, _ := attributes.Get(AttrPolicy); IsStoredPolicy(text) {
			defer exempt(attributes, AttrPolicy)()
		}
		defer setAside(attributes, AttrPaused)()
	}

	for _, name := range SettingTags() {
		if attributes != nil {
			defer setAside(attributes, name)()
		}
		if text, found := TagIn(req, name); found && isTagValue(text) {
			defer exempt(tags, name)()
		}
	}

	if err := req.(validator).required(); err != nil {
		return err
	}
	return ValidateContent(req)
}

// setAside removes a pair, if it exists, until restore is called.
func setAside(pairs *Pairs, name string) (restore func()) {
	value, found := pairs.Get(name)
	if !found {
		return func() {}
	}
	*pairs = pairs.Without(name)
	return func() { *pairs = pairs.With(name, value) }
}

// exempt gives an existing pair the empty value, which is valid, until restore is called.
func exempt(pairs *Pairs, name string) (restore func()) {
	restore = setAside(pairs, name)
	*pairs = pairs.With(name, "")
	return restore
}

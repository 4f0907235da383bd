package wire

import "slices"

// Queue attributes that SQS does not have. GetQueueAttributes returns them only by name and not for "All", so that tools which copy or
// compare all attributes never meet them. CreateQueue accepts them only from an import.
const (
	// AttrPaused makes receives return nothing. SetQueueAttributes takes the values of [PauseEnd], and a queue has those of [FormatPause].
	// A queue has the attribute only while it is paused.
	AttrPaused = "sqsd:paused"
	// AttrRetryNow, set to "true", ends the wait of the messages that are in backoff. It is never stored.
	AttrRetryNow = "sqsd:retry-now"
	// AttrMessagesInBackoff is the part of [AttrMessagesNotVisible] that waits for a retry. It is absent instead of 0.
	AttrMessagesInBackoff = "sqsd:messages-in-backoff"

	// These read-only attributes are the values in effect of the [SettingTags].
	AttrRetryBackoff = "sqsd:retry-backoff"
	AttrDeliveryRate = DeliveryRateTag
	AttrMaxInFlight  = MaxInFlightTag
)

// IsExtension reports whether a queue attribute is one that SQS does not have.
func IsExtension(name string) bool {
	return name == AttrPaused || name == AttrRetryNow || name == AttrMessagesInBackoff || IsSettingTag(name)
}

// WithoutExtensions returns the attributes that SQS has too. It does not modify its argument.
func WithoutExtensions(attributes Pairs) Pairs {
	if !hasExtensions(attributes) {
		return attributes
	}
	return slices.DeleteFunc(slices.Clone(attributes), func(p Pair) bool { return IsExtension(p.Name) })
}

func hasExtensions(attributes Pairs) bool {
	return slices.ContainsFunc(attributes, func(p Pair) bool { return IsExtension(p.Name) })
}

// queueDefinition returns the queue attributes and queue tags that a request sets. Each is nil if the action has none.
func queueDefinition(req Request) (attributes, tags *Pairs) {
	switch req := req.(type) {
	case *CreateQueueRequest:
		return &req.Attributes, &req.Tags
	case *SetQueueAttributesRequest:
		return &req.Attributes, nil
	case *TagQueueRequest:
		return nil, &req.Tags
	}
	return nil, nil
}

// checkExtensions validates the extensions among the attributes of a backup.
func checkExtensions(attributes Pairs) *Error {
	for _, name := range SettingTags() {
		text, _ := attributes.Get(name)
		if _, err := CanonicalSetting(name, text); err != nil {
			return BadAttribute(name)
		}
	}

	pause, _ := attributes.Get(AttrPaused)
	_, err := validPause(AttrPaused, pause)
	return err
}

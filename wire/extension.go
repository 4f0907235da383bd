package wire

import "slices"

// Queue attributes that SQS does not have. GetQueueAttributes returns them only by name and not for "All", so that tools which copy or
// compare all attributes never meet them. CreateQueue accepts them only from an import.
const (
	// AttrPaused makes receives return nothing. SetQueueAttributes takes the values of [PauseEnd], and a queue has those of [FormatPause].
	// A queue has the attribute only while it is paused.
	AttrPaused = "sqsd:paused"
	// AttrRetryBackoff is the read-only [Backoff] in effect. A [RetryBackoffTag] that an earlier release stored has not set it.
	AttrRetryBackoff = "sqsd:retry-backoff"
)

// IsExtension reports whether a queue attribute is one that SQS does not have.
func IsExtension(name string) bool { return name == AttrPaused || name == AttrRetryBackoff }

// WithoutExtensions returns the attributes that SQS has too. It does not modify its argument.
func WithoutExtensions(attributes Pairs) Pairs {
	if !hasExtensions(attributes) {
		return attributes
	}
	return attributes.Without(AttrPaused).Without(AttrRetryBackoff)
}

func hasExtensions(attributes Pairs) bool {
	return slices.ContainsFunc(attributes, func(p Pair) bool { return IsExtension(p.Name) })
}

// SetsExtension reports whether a request sets an attribute that SQS does not have.
func SetsExtension(req Request) bool {
	attributes, _ := queueDefinition(req)
	return attributes != nil && hasExtensions(*attributes)
}

// BackoffTagIn returns the value that a request gives to a queue's [RetryBackoffTag], if it sets that tag.
func BackoffTagIn(req Request) (text string, found bool) {
	if _, tags := queueDefinition(req); tags != nil {
		return tags.Get(RetryBackoffTag)
	}
	return "", false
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
	backoff, _ := attributes.Get(AttrRetryBackoff)
	if _, err := ParseBackoff(backoff); err != nil {
		return BadAttribute(AttrRetryBackoff)
	}
	pause, _ := attributes.Get(AttrPaused)
	_, err := validPause(AttrPaused, pause)
	return err
}

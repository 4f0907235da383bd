package wire

import (
	"errors"
	"strings"
)

// VisibilityModeHeader is the HTTP request header that sets the [VisibilityMode] of a ChangeMessageVisibilityBatch. SQS ignores it and
// makes an ordinary change, so each entry needs a valid timeout in every mode.
const VisibilityModeHeader = "X-Sqsd-Visibility"

// VisibilityMode selects a variant of a visibility change. The zero value is the ordinary change of SQS.
type VisibilityMode string

// The values appear in the header and in the log.
const (
	// VisibilityExtend never moves a deadline earlier.
	VisibilityExtend VisibilityMode = "extend"
	// VisibilityRelease ignores the timeout and undoes the receive: the message is visible at once, its receive count is decremented, and
	// the receipt handle becomes stale.
	VisibilityRelease VisibilityMode = "release"
	// VisibilityExact skips the queue's retry backoff.
	VisibilityExact VisibilityMode = "exact"
	// VisibilityRetry ends the delivery, and puts the message into backoff for the timeout plus the queue's retry backoff.
	VisibilityRetry VisibilityMode = "retry"
	// VisibilityDefer is like VisibilityRetry, but also undoes the receive, like VisibilityRelease.
	VisibilityDefer VisibilityMode = "defer"
	// VisibilityFail ignores the timeout and ends the delivery: the message is in backoff until it would have become visible anyway.
	VisibilityFail VisibilityMode = "fail"
)

// String returns the value of the [VisibilityModeHeader].
func (m VisibilityMode) String() string { return string(m) }

// Check returns an error if the mode is unknown.
func (m VisibilityMode) Check() *Error {
	switch m {
	case "", VisibilityExtend, VisibilityRelease, VisibilityExact, VisibilityRetry, VisibilityDefer, VisibilityFail:
		return nil
	}
	return BadValue(VisibilityModeHeader, string(m), "Must be extend, release, exact, retry, defer or fail.")
}

// Request returns a batch that changes the visibility of one message in this mode.
func (m VisibilityMode) Request(queue QueueRef, handle string, seconds int32) *ChangeMessageVisibilityBatchRequest {
	entry := ChangeMessageVisibilityBatchEntry{ID: "only", ReceiptHandle: handle, VisibilityTimeout: Int(seconds)}
	return &ChangeMessageVisibilityBatchRequest{QueueRef: queue, Entries: []ChangeMessageVisibilityBatchEntry{entry}, Mode: m}
}

// VisibilityChangeTag is the [QueueSetting] that says what a visibility change without a mode means: a "heartbeat", as in SQS, or a delayed
// "retry", as in [VisibilityRetry].
const VisibilityChangeTag = "sqsd:visibility-change"

func canonicalVisibilityChange(text string) (string, error) {
	switch value := strings.ToLower(strings.TrimSpace(text)); value {
	case "", "off", "heartbeat":
		return "", nil
	case VisibilityRetry.String():
		return value, nil
	}
	return "", errors.New("the value must be heartbeat or retry")
}

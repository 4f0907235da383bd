package wire

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"sqsd/wire/units"
)

// KeepDeletedTag is the [QueueSetting] that makes a queue keep the messages that its consumers delete, so that an operator can find and
// restore them.
const KeepDeletedTag = "sqsd:keep-deleted"

// MinKeepDeleted and MaxKeepDeleted bound the value of the [KeepDeletedTag].
const MinKeepDeleted, MaxKeepDeleted = time.Minute, MaxRetentionSeconds * time.Second

// ParseKeepDeleted returns the value of a [KeepDeletedTag], or 0 if it is off.
func ParseKeepDeleted(text string) (time.Duration, error) {
	text = strings.TrimSpace(text)
	if text == "" || strings.EqualFold(text, "off") {
		return 0, nil
	}

	switch d, err := units.ParseStoredDuration(text); {
	case err != nil:
		return 0, err
	case d < MinKeepDeleted || d > MaxKeepDeleted:
		return 0, fmt.Errorf("deleted messages can be kept for 1 minute to 14 days, not %s", units.FormatDuration(d))
	case d%time.Second != 0:
		return 0, errors.New("the period must be a whole number of seconds")
	default:
		return d, nil
	}
}

func canonicalKeepDeleted(text string) (string, error) {
	d, err := ParseKeepDeleted(text)
	if d == 0 {
		return "", err
	}
	return units.FormatDuration(d), nil
}

// Only a peek reports these system attributes. Times are in epoch milliseconds.
const (
	// AttrDeadLetteredAt is when a dead letter entered its queue.
	AttrDeadLetteredAt = "sqsd:dead-lettered-at"
	// AttrDeletedAt is when a consumer deleted a kept message.
	AttrDeletedAt = "sqsd:deleted-at"
	// AttrDeletedBy is that consumer's [Caller.UserID], and AttrDeletedWith its [Caller.Identity]. An unsigned delete has neither.
	AttrDeletedBy   = "sqsd:deleted-by"
	AttrDeletedWith = "sqsd:deleted-with"
	// AttrDeletedFrom is that consumer's IP address, unless a proxy has hidden it.
	AttrDeletedFrom = "sqsd:deleted-from"
)

// UndeleteRequest returns kept messages to their queue, at their old positions in the send order. SQS has no equivalent. The response is
// a [BatchResponse] by message ID, which omits the messages that are not kept any more.
type UndeleteRequest struct {
	QueueRef
	Messages []MessageRef // between 1 and [MaxBatchEntries] messages, from a [PeekRequest] with Deleted
}

// Action implements [Request].
func (*UndeleteRequest) Action() string { return "Undelete" }

func (r *UndeleteRequest) required() *Error { return nil }
func (r *UndeleteRequest) content() *Error  { return checkMessageRefs(r.Messages) }
func (r *UndeleteRequest) readForm(*Form)   {}

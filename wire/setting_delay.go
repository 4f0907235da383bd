package wire

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/wire/units"
)

// MaxDelayTag lets the messages of a standard queue have a long delay: one of more than [MaxDelaySeconds].
const MaxDelayTag = "sqsd:max-delay"

// MaxLongDelaySeconds is the highest value of the [MaxDelayTag].
const MaxLongDelaySeconds = 365 * 24 * 60 * 60

// FirstScheduledPosition begins the positions of scheduled messages, which wait for the end of a long delay. Each then gets the next
// ordinary position of its queue. No queue reaches this number, and JavaScript represents it exactly.
const FirstScheduledPosition = 1_000_000_000_000_001

// IsScheduled reports whether a position is that of a scheduled message.
func IsScheduled(position uint64) bool { return position >= FirstScheduledPosition }

// ParseMaxDelay returns the value of a [MaxDelayTag] in seconds, or 0 if it is off.
func ParseMaxDelay(text string) (int32, error) {
	text = strings.TrimSpace(text)
	if text == "" || strings.EqualFold(text, "off") {
		return 0, nil
	}
	switch d, err := units.ParseStoredDuration(text); {
	case err != nil:
		return 0, err
	case d < MaxDelaySeconds*time.Second || d > MaxLongDelaySeconds*time.Second:
		return 0, fmt.Errorf("the longest delay must be from 15 minutes to 365 days, not %s", units.FormatDuration(d))
	case d%time.Second != 0:
		return 0, errors.New("the longest delay must be a whole number of seconds")
	default:
		return int32(d / time.Second), nil
	}
}

func canonicalMaxDelay(text string) (string, error) {
	seconds, err := ParseMaxDelay(text)
	if seconds == 0 {
		return "", err
	}
	return units.FormatDuration(time.Duration(seconds) * time.Second), nil
}

func checkDuration(text string) error {
	_, err := units.ParseDuration(text)
	return err
}

// HasLongDelay reports whether the message's delay is longer than SQS allows.
func (m *NewMessage) HasLongDelay() bool { return m.DelaySeconds.Or(0) > MaxDelaySeconds }

// SendsLongDelay reports whether a request has a valid message with a long delay.
func SendsLongDelay(req Request) bool {
	switch req := req.(type) {
	case *SendMessageRequest:
		return req.HasLongDelay()
	case *SendMessageBatchRequest:
		return slices.ContainsFunc(req.Entries, func(e SendMessageBatchEntry) bool { return e.Err == nil && e.HasLongDelay() })
	}
	return false
}

// CheckDelay rejects a message whose delay is too long for a standard queue. maxDelay is a result of [ParseMaxDelay].
func CheckDelay(m *NewMessage, maxDelay int32) *Error {
	limit := max(maxDelay, MaxDelaySeconds)
	if m.DelaySeconds.Or(0) <= limit {
		return nil
	}
	return BadValue("DelaySeconds", strconv.Itoa(int(m.DelaySeconds.Value)),
		fmt.Sprintf("Must be between 0 and %d, if provided. The queue tag %s can raise this limit to 365 days.", limit, MaxDelayTag))
}

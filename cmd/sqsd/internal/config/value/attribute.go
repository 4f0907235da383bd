package value

import (
	"errors"
	"strconv"
	"time"

	"sqsd/wire"
)

// NormalizeAttribute converts a queue attribute's value to the form that the API expects: durations to seconds and sizes to bytes.
func NormalizeAttribute(name, text string) (string, error) {
	if _, err := strconv.Atoi(text); err == nil {
		return text, nil
	}
	switch name {
	case wire.AttrDelaySeconds, wire.AttrVisibilityTimeout, wire.AttrMessageRetentionPeriod, wire.AttrReceiveMessageWaitTime,
		wire.AttrKMSReusePeriod:
		d, err := Duration(text)
		if err == nil && d%time.Second != 0 {
			err = errors.New("must be a whole number of seconds")
		}
		return strconv.Itoa(int(d / time.Second)), err
	case wire.AttrMaximumMessageSize:
		n, err := Size(text)
		return strconv.FormatInt(n, 10), err
	}
	return text, nil
}

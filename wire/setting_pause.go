package wire

import (
	"errors"
	"math"
	"strings"
	"time"

	"sqsd/wire/units"
)

// Forever is the end of a pause that lasts until the queue is resumed.
const Forever Time = math.MaxInt64

// MaxPause is the longest duration of a timed pause.
const MaxPause = 365 * 24 * time.Hour

// PauseEnd parses a value of [AttrPaused], and returns when the pause ends: [Forever] for "true", now plus a duration such as "15m", or an
// RFC 3339 time. It returns 0 for "", "false" and any time up to now.
//
// Replicas parse the value when they apply the log, so its syntax is part of the data format.
func PauseEnd(text string, now Time) (Time, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	switch text {
	case "", "false":
		return 0, nil
	case "true":
		return Forever, nil
	}

	if d, ok := units.ParseOriginalDuration(text); ok && d <= MaxPause {
		return now + Time(d.Milliseconds()), nil
	}

	at, err := time.Parse(time.RFC3339, strings.ToUpper(text))
	switch end := Time(at.UnixMilli()); {
	case err != nil || at.UTC().Year() > 9999: // FormatPause could not write that year
		return 0, errors.New("must be true, false, a duration of up to 365d such as 15m, or a time such as 2030-01-31T12:00:00Z")
	case end > now:
		return end, nil
	}
	return 0, nil
}

// FormatPause returns the stored value of [AttrPaused] for a result of [PauseEnd]. It is empty for 0.
func FormatPause(end Time) string {
	switch end {
	case 0:
		return ""
	case Forever:
		return "true"
	}
	return time.UnixMilli(int64(end)).UTC().Format(time.RFC3339Nano)
}

// validPause leaves a duration a duration, because it starts when the shard applies it. It respells one that [PauseEnd] does not read.
func validPause(name, value string) (string, *Error) {
	d, err := units.ParseDuration(value)
	switch stored, isStored := units.ParseOriginalDuration(strings.ToLower(strings.TrimSpace(value))); {
	case err != nil && isStored:
		return "", Errorf(InvalidAttributeValue, "Invalid value for the parameter %s: %v.", name, err)
	case strings.TrimSpace(value) == "1": // more likely true than a second, so PauseEnd rejects it
	case err == nil && d != stored:
		value = units.FormatDuration(d)
	}

	if _, err := PauseEnd(value, 0); err != nil {
		return "", Errorf(InvalidAttributeValue, "Invalid value for the parameter %s. It %v.", name, err)
	}
	return value, nil
}

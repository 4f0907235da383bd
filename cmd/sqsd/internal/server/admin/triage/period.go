package triage

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"

	"sqsd/wire"
	"sqsd/wire/units"
)

// Period is a range of the times at which messages were deleted. It includes both ends, so the times that a listing shows for two messages
// select both. A zero end is open.
type Period struct {
	Since time.Time `json:"since,omitzero"`
	Until time.Time `json:"until,omitzero"`
}

// ParsePeriod parses the ends of a period as people type or paste them. Each may be empty.
func ParsePeriod(since, until string, now time.Time) (p Period, err *wire.Error) {
	if p.Since, err = parseTime("start", since, now); err != nil {
		return p, err
	}
	if p.Until, err = parseTime("end", until, now); err != nil {
		return p, err
	}
	return p, p.check()
}

// ParseFixedPeriod is [ParsePeriod] for an undelete. The period must have ended, at a time that does not move. Otherwise a repetition would
// also select the restored messages that consumers have processed since.
func ParseFixedPeriod(since, until string, now time.Time) (Period, *wire.Error) {
	p, err := ParsePeriod(since, until, now)
	_, isRelative := parseAge(until)
	const why = "so that a repetition restores nothing twice"
	switch {
	case err != nil:
		return p, err
	case p.Until.IsZero() && !p.Since.IsZero():
		return p, invalid("The range needs an end, %s. The time now is %s.", why, FormatTime(now))
	case isRelative:
		return p, invalid("The range needs a fixed end, %s: write %s instead of %q.", why, FormatTime(p.Until), until)
	case p.Until.After(now):
		return p, invalid("The range must end in the past, %s. It ends at %s, and the time now is %s.", why, FormatTime(p.Until), FormatTime(now))
	}
	return p, nil
}

func (p Period) check() *wire.Error {
	for _, end := range []time.Time{p.Since, p.Until} {
		if !end.IsZero() && end.UnixMilli() <= 0 {
			return invalid("The time %s is too early: it must be after 1970.", FormatTime(end))
		}
	}
	if !p.Until.IsZero() && p.Until.Before(p.Since) {
		return invalid("The range ends at %s, before its start at %s.", FormatTime(p.Until), FormatTime(p.Since))
	}
	return nil
}

// IsEmpty reports whether both ends are open.
func (p Period) IsEmpty() bool { return p.Since.IsZero() && p.Until.IsZero() }

// Restrict makes a peek read the kept messages of the period.
func (p Period) Restrict(req *wire.PeekRequest) {
	req.Deleted = true
	if !p.Since.IsZero() {
		req.Since = wire.Time(p.Since.UnixMilli())
	}
	if !p.Until.IsZero() {
		req.Until = wire.Time(p.Until.UnixMilli()) + 1
	}
}

// FormatTime returns a time in a form that [ParsePeriod] reads. It is empty for the zero time.
func FormatTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02T15:04:05.000Z")
}

var (
	// isoTime captures the date, the hour and minute, the seconds and the zone. Go prints the zone's name after its offset.
	isoTime  = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)(?:[T ](\d\d?:\d\d)(:\d\d(?:[.,]\d+)?)?)? ?(?:(Z|UTC|GMT|[+-][\d:]+)(?: [A-Z]+)?)?$`)
	unixTime = regexp.MustCompile(`^(\d{10}|\d{13})$`)
)

// otherLayouts are those of date(1), HTTP and mail. They spell out UTC, because package time takes an unknown zone's name for it.
var otherLayouts = []string{"Mon Jan 2 15:04:05 UTC 2006", "Mon, 2 Jan 2006 15:04:05 GMT", "Mon, 2 Jan 2006 15:04:05 -0700"}

// parseTime returns the zero time for an empty text. end names the value in errors.
func parseTime(end, typed string, now time.Time) (time.Time, *wire.Error) {
	if typed == "" {
		return time.Time{}, nil
	}

	text := strings.ToUpper(strings.Join(strings.Fields(typed), " "))
	at, ok := parseAbsolute(text)
	if age, isRelative := parseAge(text); isRelative {
		at, ok = now.Add(-age), true
	}
	if ok && !at.IsZero() {
		return at.UTC().Truncate(time.Millisecond), nil
	}

	if at, lacksZone := parseAbsolute(text + "Z"); lacksZone {
		return time.Time{}, invalid("The range's %s, %q, has no time zone: write %s for UTC, or replace the Z with an offset such as +01:00.",
			end, typed, at.Format(time.RFC3339Nano))
	}
	return time.Time{}, invalid("The range's %s, %q, is not a time such as %s, %q or \"15m ago\".",
		end, wire.Clip(typed), now.UTC().Format(time.RFC3339), now.Format("2006-01-02 15:04 -07:00"))
}

// parseAbsolute parses a time that has a zone, in upper case.
func parseAbsolute(text string) (_ time.Time, ok bool) {
	if unixTime.MatchString(text) {
		millis, _ := strconv.ParseInt((text + "000")[:13], 10, 64)
		return time.UnixMilli(millis), true
	}

	layouts := otherLayouts
	if m := isoTime.FindStringSubmatch(text); m != nil {
		zone := strings.NewReplacer("UTC", "Z", "GMT", "Z").Replace(m[4])
		text = m[1] + "T" + cmp.Or(m[2], "00:00") + cmp.Or(m[3], ":00") + zone
		layouts = []string{time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07"}
	}
	for _, layout := range layouts {
		if at, err := time.Parse(layout, text); err == nil {
			return at, true
		}
	}
	return time.Time{}, false
}

// parseAge parses "now", or a duration with an optional "ago". The duration needs a unit, because a number could be an hour or a year.
func parseAge(text string) (_ time.Duration, ok bool) {
	text = strings.ToLower(strings.TrimSpace(text))
	if text == "now" {
		return 0, true
	}

	text = strings.TrimSuffix(text, " ago")
	age, err := units.ParseDuration(text)
	return age, err == nil && strings.ContainsFunc(text, unicode.IsLetter)
}

package triage

import (
	"strings"
	"testing"
	"time"
)

var testNow = time.Date(2027, 1, 8, 14, 0, 0, 0, time.UTC)

func TestTimesAreReadAsPeopleWriteThem(t *testing.T) {
	for want, spellings := range map[string][]string{
		"2027-01-08T13:18:38.447Z": {
			"2027-01-08T13:18:38.447Z", " 2027-01-08t13:18:38.447912z\n", "2027-01-08 14:18:38,447+01:00", "1799414318447",
			"2027-01-08 14:18:38.447 +0100 CET",
		},
		"2027-01-08T13:18:38.000Z": {
			"2027-01-08 13:18:38 UTC", "2027-01-08 08:18:38-05", "1799414318", "Fri Jan  8 13:18:38 UTC 2027", "Fri, 08 Jan 2027 13:18:38 GMT",
		},
		"2027-01-08T13:45:00.000Z": {"2027-01-08T13:45Z", "2027-01-08 8:45 -0500", "15m", "15 minutes ago"},
		"2027-01-08T00:00:00.000Z": {"2027-01-08 UTC"},
		"2027-01-08T14:00:00.000Z": {"now"},
	} {
		for _, text := range spellings {
			if p, err := ParsePeriod(text, "", testNow); err != nil || FormatTime(p.Since) != want {
				t.Errorf("%q is %s, want %s; error %v", text, FormatTime(p.Since), want, err)
			}
		}
	}
}

func TestUndeleteRejectsDoubtfulPeriods(t *testing.T) {
	const past = "2027-01-08T13:00:00Z"
	for _, c := range []struct{ since, until, want string }{
		{"2027-01-08 12:30", past, "has no time zone: write 2027-01-08T12:30:00Z"},
		{"2027-01-08", past, "has no time zone"},
		{"2027-01-08 12:30 CET", past, "is not a time"},
		{"Fri Jan  8 12:18:38 CET 2027", past, "is not a time"},
		{"2027-02-30T12:30Z", past, "is not a time"},
		{"12:30", past, "is not a time"},
		{"1230", past, "is not a time"},
		{" ", past, "is not a time"},
		{"0001-01-01T00:00:00Z", past, "The range's start"},
		{"", "1969-01-01T00:00:00Z", "too early"},
		{"2027-01-08T13:00:01Z", past, "before its start"},
		{past, "", "needs an end"},
		{past, "now", "write 2027-01-08T14:00:00.000Z"},
		{past, "5m ago", "write 2027-01-08T13:55:00.000Z"},
		{past, "2027-01-08T14:00:01Z", "must end in the past"},
	} {
		if _, err := ParseFixedPeriod(c.since, c.until, testNow); err == nil || !strings.Contains(err.Text, c.want) {
			t.Errorf("from %q to %q: got %v, want %q", c.since, c.until, err, c.want)
		}
	}
}

package units

import (
	"strings"
	"testing"
)

var typedDurations = map[string]string{
	"0": "0s", "90": "1m30s", "010": "10s", "250ms": "250ms", "1.5": "1.5s", "5m": "5m", "5min": "5m", " 5  Mins ": "5m", ".5h": "30m",
	"2 hours": "2h", "1h30m": "1h30m", "1 hour and 30 minutes": "1h30m", "1.5 days": "1d12h", "30D": "30d", "720h": "30d", "1w": "7d",
	"1.25s": "1.25s", "0.125s": "125ms", "1.234s": "1.234s", "2 weeks 1 day": "15d", "1 year": "365d",
}

func TestDurationsAreAcceptedAsTyped(t *testing.T) {
	for text, want := range typedDurations {
		if d, err := ParseDuration(text); err != nil || FormatDuration(d) != want {
			t.Errorf("%q is %v, %v; want %s", text, d, err, want)
		}
	}
}

func TestInvalidDurationNamesItsCause(t *testing.T) {
	for text, want := range map[string]string{
		"": "a number and a unit", "-5s": "a number and a unit", "1h30": "as in 1h30m", "1,5h": "a number and a unit",
		"1M": "ambiguous", "2 months": "days", "3 moons": `"moons"`, "0.5ms": "whole number", "999999999999y": "100 years",
		"1s 5s": "must decrease", "120.000s": "ambiguous", "1.800": "ambiguous", " 1.234 min": "ambiguous",
	} {
		if d, err := ParseDuration(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is %v, %v; want an error with %q", text, d, err, want)
		}
	}
}

func FuzzParseDuration(f *testing.F) {
	for text := range typedDurations {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, _ := ParseDuration(text)
		if again, err := ParseDuration(FormatDuration(d)); err != nil || again != d {
			t.Errorf("%q is %v, but its canonical form is %v, %v", text, d, again, err)
		}
	})
}

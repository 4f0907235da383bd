package units

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// The results are part of the data format, and must never change.
func TestParseBackoff(t *testing.T) {
	for text, want := range map[string]string{
		"": "", " ": "", "0": "", "0s": "", "OFF": "",
		"10s":                                   "initial=10s factor=2 max=15m jitter=0.2",
		"10":                                    "initial=10s factor=2 max=15m jitter=0.2",
		"0.5":                                   "initial=500ms factor=2 max=15m jitter=0.2",
		"1h":                                    "initial=1h factor=2 max=1h jitter=0.2",
		"90s max=1h30m":                         "initial=1m30s factor=2 max=1h30m jitter=0.2",
		" Max = 12H\tInitial=1MS  jitter=1.0 ":  "initial=1ms factor=2 max=12h jitter=1",
		"initial=3600.5 factor=1.15 jitter=.07": "initial=1h0m0.5s factor=1.15 max=1h0m0.5s jitter=0.07",
	} {
		if b, err := ParseBackoff(text); err != nil || b.String() != want {
			t.Errorf("%q: got %q, %v; want %q", text, b, err, want)
		}
	}
}

func TestParseBackoffErrorsNameTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"1s, max=1m": "commas", "none": "nor off", "-1s": "initial must be a duration", "13h": "initial must be a duration",
		"1s max=1d": "max must be a duration", "1m max=1s": "max is shorter", "factor=2": "initial delay is missing",
		"10 s": `"s" is not NAME=VALUE`, "1s initial=2s": "given twice", "1s base=2": `"base" is not`, "1s factor=0.5": "from 1 to 100",
		"1s factor=nan": "from 1 to 100", "1s factor=1.001": "two decimals", "1s jitter=20": "from 0 to 1",
	} {
		if _, err := ParseBackoff(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestBackoffStringRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		initial := rapid.Int64Range(1, MaxBackoff.Milliseconds()).Draw(t, "initial")
		want := Backoff{
			Initial: time.Duration(initial) * time.Millisecond,
			Max:     time.Duration(rapid.Int64Range(initial, MaxBackoff.Milliseconds()).Draw(t, "max")) * time.Millisecond,
			Factor:  rapid.IntRange(100, 10000).Draw(t, "factor"), Jitter: rapid.IntRange(0, 100).Draw(t, "jitter"),
		}
		if got, err := ParseBackoff(want.String()); got != want {
			t.Fatalf("%q: got %v, %v", want, got, err)
		}
	})
}

func FuzzBackoff(f *testing.F) {
	f.Add("initial=10s factor=1.5 max=1h jitter=0.2")
	f.Fuzz(func(t *testing.T, text string) {
		b, _ := ParseBackoff(text)
		if again, err := ParseBackoff(b.String()); again != b || err != nil {
			t.Fatalf("%q becomes %q, and then %q, %v", text, b, again, err)
		}
	})
}

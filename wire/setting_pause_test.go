package wire

import "testing"

// The results are part of the data format, and must never change.
func TestPauseEnd(t *testing.T) {
	const now = 1_800_000_000_000 // 2027-01-15T08:00:00Z
	for text, want := range map[string]string{
		"": "", "False": "", "2027-01-15T08:00:00Z": "", "1900-01-01T00:00:00Z": "",
		" TRUE ":                    "true",
		"15m":                       "2027-01-15T08:15:00Z",
		"1d12h":                     "2027-01-16T20:00:00Z",
		"365d":                      "2028-01-15T08:00:00Z",
		"1.5s":                      "2027-01-15T08:00:01.5Z",
		"2027-02-01t12:00:00+02:00": "2027-02-01T10:00:00Z",
	} {
		if end, err := PauseEnd(text, now); err != nil || FormatPause(end) != want {
			t.Errorf("%q: got %q, %v; want %q", text, FormatPause(end), err, want)
		}
	}
}

func TestPauseEndRejectsAmbiguousValues(t *testing.T) {
	for _, text := range []string{"1", "0", "yes", "-5m", "1d-1h", "366d", "2027-02-01", "2027-02-01T12:00:00", "9999-12-31T23:59:59-01:00"} {
		if end, err := PauseEnd(text, 0); err == nil {
			t.Errorf("%q: got %d", text, end)
		}
	}
}

func FuzzPause(f *testing.F) {
	f.Add("1d12h")
	f.Add("2027-02-01T12:00:00.123+02:00")
	f.Fuzz(func(t *testing.T, text string) {
		end, _ := PauseEnd(text, 1000)
		if again, err := PauseEnd(FormatPause(end), 0); again != end || err != nil {
			t.Fatalf("%q ends at %d, but its stored form at %d, %v", text, end, again, err)
		}
	})
}

func TestPauseTakesTheCommonDurations(t *testing.T) {
	for text, want := range map[string]string{
		"90": "1m30s", "5min": "5m", "15m0s": "15m0s", "1w": "7d", "true": "true", "120.000s": "", "1s5s": "", "1M": "", "0": "", "2y": "",
		"1": "", "1s": "1s",
	} {
		if got, err := validPause(AttrPaused, text); got != want || (err == nil) != (want != "") {
			t.Errorf("%q is proposed as %q, %v; want %q", text, got, err, want)
		}
	}
}

package wire

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

func queueFor(s QueueSetting) string {
	if s.FIFOOnly {
		return "q.fifo"
	}
	return "q"
}

func TestSettingRowsAreComplete(t *testing.T) {
	if !slices.IsSorted(SettingTags()) {
		t.Errorf("the settings are not sorted: %v", SettingTags())
	}
	for s := range QueueSettings() {
		if value, err := s.Parse(queueFor(s), s.Example); value == "" || !isTagValue(s.Example) {
			t.Errorf("%s: the example %q does not turn it on: %v", s.Name, s.Example, err)
		}
		if value, err := s.Parse("q", ""); value != "" || err != nil {
			t.Errorf("%s: an empty tag is %q, %v; want the default", s.Name, value, err)
		}
		if s.Since == 0 || s.Label == "" || s.Page == "" || strings.Count(s.Help, "`") != 2 {
			t.Errorf("%s needs a format, a label, a page, and help with a placeholder", s.Name)
		}
	}
}

func TestSettingErrorsNameOff(t *testing.T) {
	for s := range QueueSettings() {
		if _, err := s.Parse("q.fifo", "off"); err != nil {
			t.Errorf("%s rejects off: %v", s.Name, err)
		}
		for _, text := range []string{"none", " Unlimited"} {
			if _, err := s.Parse("q", text); err == nil || !strings.Contains(err.Error(), "use off") {
				t.Errorf("%s=%s: %v", s.Name, text, err)
			}
		}
	}
}

// typedSettings has the attribute that each value results in, or "previous" if it is invalid. The results are part of the data format.
var typedSettings = map[string]map[string]string{
	SizeLimitTag: {
		"500MB": "500000000", " 1.5 gb": "1500000000", "1Gi": "1073741824", "2TiB": "2199023255552", "64k": "64000", "0.1KiB": "102",
		"010 bytes": "10", "OFF": "0", "": "", "0": "", "2MiB": "",
		"lots": "previous", "1.000MB": "previous", "0MB": "previous", "-5": "previous", "99999999TB": "previous",
	},
	RetryBackoffTag: {
		"5min":                          "initial=5m factor=2 max=15m jitter=0.2",
		"10 s Max = 2 hours factor=3":   "initial=10s factor=3 max=2h jitter=0.2",
		"jitter=0 initial=1 min 30 sec": "initial=1m30s factor=2 max=15m jitter=0",
		"1s 5s 30s":                     "previous", "1 week": "previous",
	},
}

func TestSettingsAreAcceptedAsTyped(t *testing.T) {
	for name, values := range typedSettings {
		s, _ := LookupSetting(name)
		for text, want := range values {
			if got := s.AttributeAfter(8, "previous", text); got != want {
				t.Errorf("%s=%s results in %q, want %q", name, text, got, want)
			}
			if got := s.AttributeAfter(7, "previous", text); got != "" {
				t.Errorf("%s=%s results in %q in format 7", name, text, got)
			}
		}
	}
}

func TestAmbiguousSettingsAreRejectedButReplayed(t *testing.T) {
	for _, c := range []struct{ name, text, inEffect string }{
		{SizeLimitTag, "1.500MiB", "1572864"},
		{MaxDelayTag, "1.500h", "1h30m"},
		{RetryBackoffTag, "1.800", "initial=1.8s factor=2 max=15m jitter=0.2"},
		{RetryBackoffTag, "1h30", "initial=1h0m30s factor=2 max=1h0m30s jitter=0.2"},
		{RetryBackoffTag, "1s max = 3.600", "initial=1s factor=2 max=3.6s jitter=0.2"},
		{RetryBackoffTag, "1M", "initial=1m factor=2 max=15m jitter=0.2"},
	} {
		s, _ := LookupSetting(c.name)
		if s.Check("q", c.text) == nil {
			t.Errorf("%s=%s is accepted", c.name, c.text)
		}
		if got := s.InEffect(s.AttributeAfter(9, "", c.text), c.text); got != c.inEffect {
			t.Errorf("a log entry with %s=%s results in %q, want %q", c.name, c.text, got, c.inEffect)
		}
	}
}

func TestBackupsMayHaveTagsThatRequestsMayNot(t *testing.T) {
	for _, tag := range (Pairs{{"sqsd:max-inflight", "1"}, {SizeLimitTag, "1 kbyt"}, {RetryBackoffTag, "1h30"}}) {
		req := &CreateQueueRequest{QueueName: "q", Tags: Pairs{tag}}
		if stored, fresh := ValidateStored(req), CheckNewTags(req, nil); stored != nil || fresh == nil {
			t.Errorf("%v: %v in a backup, and %v in a request", tag, stored, fresh)
		}
	}
}

func TestOnlySettingsAreComparedByValue(t *testing.T) {
	for _, c := range []struct {
		name, a, b string
		want       bool
	}{
		{SizeLimitTag, "500MB", "500000000", true},
		{SizeLimitTag, "500MB", "500MiB", false},
		{SizeLimitTag, "lots", "", false},
		{SizeLimitTag, "lots", "lots", true},
		{RetryBackoffTag, "5min", "300s", true},
		{"size", "500MB", "500000000", false},
	} {
		if got := SameTagValue(c.name, c.a, c.b); got != c.want {
			t.Errorf("%s: %q equals %q: %t, want %t", c.name, c.a, c.b, got, c.want)
		}
	}
}

// FuzzSetting checks that neither the canonical form nor a newer format changes the meaning of a value.
func FuzzSetting(f *testing.F) {
	for s := range QueueSettings() {
		f.Add(s.Example)
		for text := range typedSettings[s.Name] {
			f.Add(text)
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		for s := range QueueSettings() {
			want, _ := s.canonical(text)
			if got, err := s.canonical(want); got != want || err != nil {
				t.Errorf("%s=%s is %q, which is %q, %v", s.Name, text, want, got, err)
			}
			if err := s.Check(queueFor(s), want); err != nil {
				t.Errorf("%s=%s is %q, which cannot be set: %v", s.Name, text, want, err)
			}
			if s.original == nil {
				continue
			}
			if got, err := s.original(text); err == nil && got != want {
				t.Errorf("%s=%s is %q, but older formats read %q", s.Name, text, want, got)
			}
		}
	})
}

func TestManualListsEverySetting(t *testing.T) {
	const path, header = "../docs/reference/queue-settings.md", "| Setting | Tag and flag | Value | Queues |\n|---|---|---|---|\n"
	page := readText(t, path)
	before, rest, _ := strings.Cut(page, header)
	for strings.HasPrefix(rest, "|") {
		_, rest, _ = strings.Cut(rest, "\n")
	}
	table := header
	for s := range QueueSettings() {
		queues := "all"
		if s.StandardOnly {
			queues = "standard"
		} else if s.FIFOOnly {
			queues = "FIFO"
		}
		table += fmt.Sprintf("| [%s](../%s) | `%s`, `--%s` | %s | %s |\n", s.Label, s.Page, s.Name, s.Flag(), s.Description(), queues)
	}
	if want := before + table + rest; *rewrite {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if page != want {
		t.Errorf("%s is out of date: run go test ./wire -run Setting -rewrite", path)
	}
}

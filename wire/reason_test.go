package wire

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	rewrite        = flag.Bool("rewrite", false, "rewrite the generated tables of the manual")
	formatVerb     = regexp.MustCompile(`%[dsv]`)
	reasonConstant = regexp.MustCompile(`(?m)^\t(Reason\w+) +// (.+)$`)
)

func readText(t testing.TB, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// declaredReasons returns the names and comments of the constants, indexed by Reason.
func declaredReasons(t *testing.T) (names, causes []string) {
	t.Helper()
	names, causes = []string{"UnknownReason"}, []string{""}
	for _, m := range reasonConstant.FindAllStringSubmatch(readText(t, "reason_table.go"), -1) {
		names, causes = append(names, m[1]), append(causes, m[2])
	}
	if len(names) != len(reasons) {
		t.Fatalf("%d constants have a comment, but the table has %d rows", len(names), len(reasons))
	}
	return names, causes
}

func goldenReasons(t testing.TB) []string {
	lines := strings.Split(strings.TrimSpace(readText(t, "testdata/reasons.txt")), "\n")
	return slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, "#") })
}

func TestReasonTextsAreFrozen(t *testing.T) {
	names, _ := declaredReasons(t)
	golden := goldenReasons(t)
	for r := UnknownReason + 1; int(r) < len(reasons); r++ {
		if line := fmt.Sprintf("%s %s %s", names[r], reasons[r].outcome, reasons[r].text); len(golden) == 0 || golden[0] != line {
			t.Fatalf("testdata/reasons.txt lacks this line, or has it elsewhere. Add it only if the reason is new:\n%s", line)
		}
		golden = golden[1:]
	}
	if len(golden) > 0 {
		t.Errorf("the table has lost %q", golden)
	}
}

func TestReasonIsRecognizedInItsText(t *testing.T) {
	names, _ := declaredReasons(t)
	for _, line := range goldenReasons(t) {
		want := strings.SplitN(line, " ", 3)
		for _, argument := range []string{"7", "overloaded.fifo", "100% sure: the client disconnected"} {
			err := &Error{Code: ServiceUnavailable, Text: formatVerb.ReplaceAllString(want[2], argument)}
			r := err.Reason()
			if names[r] != want[0] || r.HadNoEffect() != (want[1] != "uncertain") || r.IsOverload() != (want[1] == "shed") {
				t.Errorf("%q has %s (no effect: %t, overload: %t), want %v", err.Text, names[r], r.HadNoEffect(), r.IsOverload(), want[:2])
			}
		}
	}
}

func TestReasonErrCompletesItsText(t *testing.T) {
	want := Error{Code: ServiceUnavailable, Text: "Message m1 cannot be decrypted: no key."}
	if got := ReasonUndecryptable.Err("m1", "no key"); *got != want {
		t.Errorf("got %v, want %v", got, &want)
	}
}

func TestUnrecognizedErrorsHaveUnknownReason(t *testing.T) {
	for name, err := range map[string]*Error{
		"nil":           nil,
		"no text":       {Code: ServiceUnavailable},
		"other code":    {Code: InternalFailure, Text: ReasonLogBacklog.Err().Text},
		"newer release": {Code: ServiceUnavailable, Text: notAvailable("something new")},
		"wrapped":       {Code: ServiceUnavailable, Text: "Stopped after deleting 3 of 5 messages: " + ReasonLogBacklog.Err().Text},
		"extended":      {Code: ServiceUnavailable, Text: ReasonLowDiskSpace.Err(1).Text + " Some were stored."},
	} {
		if r := err.Reason(); r != UnknownReason || r.HadNoEffect() || r.IsOverload() {
			t.Errorf("%s: got reason %d (no effect: %t, overload: %t)", name, r, r.HadNoEffect(), r.IsOverload())
		}
	}
}

func TestReasonsAreDocumented(t *testing.T) {
	const path, header = "../docs/reference/errors.md", "| message | cause | safe to retry |\n|---|---|---|\n"
	page := readText(t, path)
	before, rest, found := strings.Cut(page, header)
	if !found {
		t.Fatalf("%s has no table %q", path, header)
	}
	_, causes := declaredReasons(t)
	table := header
	for r := UnknownReason + 1; int(r) < len(reasons); r++ {
		text, _, _ := strings.Cut(formatVerb.ReplaceAllString(reasons[r].text, "…"), " The request was not executed and nothing")
		retry := "may have taken effect"
		if r.HadNoEffect() {
			retry = "yes"
		}
		table += fmt.Sprintf("| `%s` | %s | %s |\n", strings.TrimPrefix(text, "The service is not available: "), causes[r], retry)
	}
	for strings.HasPrefix(rest, "|") {
		_, rest, _ = strings.Cut(rest, "\n")
	}
	if want := before + table + rest; *rewrite {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if page != want {
		t.Errorf("%s is out of date: run go test ./wire -run Reason -rewrite", path)
	}
}

// FuzzReason compares the matcher with regular expressions.
func FuzzReason(f *testing.F) {
	patterns := map[string]*regexp.Regexp{}
	for _, line := range goldenReasons(f) {
		format := strings.SplitN(line, " ", 3)[2]
		patterns[format] = regexp.MustCompile("(?s)^" + formatVerb.ReplaceAllString(regexp.QuoteMeta(format), ".*") + "$")
		f.Add(formatVerb.ReplaceAllString(format, ""))
	}
	f.Fuzz(func(t *testing.T, text string) {
		for format, pattern := range patterns {
			if got := matchesFormat(text, format); got != pattern.MatchString(text) {
				t.Errorf("matchesFormat(%q, %q) = %t", text, format, got)
			}
		}
	})
}

package sweep

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/model"
)

func TestReportIsBoundedAndKeepsTextInCodeBlocks(t *testing.T) {
	var outcomes []runner.Outcome
	for seed := range uint64(100) {
		outcomes = append(outcomes, finished(seed, 1, violation(model.Live, "%s", strings.Repeat("\n```\r# <b>\n\n\x1b[a](b)", 1000))))
	}
	s := judged(t, append(outcomes, finished(500, 1, lost)), nil)
	page := string(s.summary().markdown("failed", s.total.ranked()))
	if len(page) > 1<<20 || !strings.Contains(page, "replay --seed 500 --profile lite\n") || !strings.Contains(page, "replay --seed 0 ") {
		t.Errorf("the report has %d bytes, or lacks a command", len(page))
	}
	expected := regexp.MustCompile(`^(    \PC*|## Sweep failed|### Seed \d+|Run the .*|The log has 71 more failures\.|)\n$`)
	for line := range strings.Lines(page) {
		if !expected.MatchString(line) {
			t.Fatalf("unexpected line %q", line)
		}
	}
}

func TestReportExplainsEachNewCauseOnce(t *testing.T) {
	t.Chdir(t.TempDir())
	all := []runner.Outcome{finished(1, 1, late), finished(2, 1, late), finished(3, 1, late), finished(4, 1, lost), {Err: runner.ErrHung}}
	s := judged(t, all, all[:1])
	s.program, s.reportDir, s.mutant = "sh", "out", "a-bug"
	must(t, os.WriteFile("explain", []byte(`echo "$@" >>calls; exit 1`), 0o644))
	s.explain(t.Context())
	const want = `--seed 4 --profile lite --out out/seed-4.html --workers 2 --mutant=a-bug
--seed 2 --profile lite --out out/seed-2.html --workers 2 --mutant=a-bug
`
	if got, err := os.ReadFile("calls"); string(got) != want {
		t.Errorf("got %v and\n%s", err, got)
	}
}

func TestReportNamesOnlyThePagesThatItWrote(t *testing.T) {
	t.Chdir(t.TempDir())
	s := judged(t, []runner.Outcome{finished(1, 1, lost), finished(2, 1, late)}, nil)
	s.program, s.reportDir, s.mutant = "sh", "out", "a-bug"
	must(t, os.WriteFile("explain", []byte(`test -s out/summary.md && exit "$2"; exit 2`), 0o644)) // only seed 1 gets a page
	must(t, s.report(t.Context(), s.summary(), "failed"))
	const want = "replay --plan out/seed-1.min.plan --mutant a-bug\n    failure page: out/seed-1.html\n"
	if got, err := os.ReadFile("out/summary.md"); !strings.Contains(string(got), want) || strings.Contains(string(got), "seed-2.") {
		t.Errorf("got %v and\n%s", err, got)
	}
}

func TestReportShowsRareCauseBehindFrequentOne(t *testing.T) {
	var outcomes []runner.Outcome
	for seed := range uint64(reportedFailures) {
		outcomes = append(outcomes, finished(seed, 1, lost))
	}
	s := judged(t, append(outcomes, finished(500, 1, late)), nil)
	if page := string(s.summary().markdown("failed", s.total.ranked())); !strings.Contains(page, "replay --seed 500 ") {
		t.Errorf("got\n%s", page)
	}
}

package sweep

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqssim/internal/runner"
)

const (
	reportFile = "summary.md"
	// These limits keep a report below 1 MiB, the limit of a job summary in GitHub Actions.
	reportedFailures, reportedText = 30, 2000
	// explainedCauses limits the time for shrinking, which takes up to a minute per cause.
	explainedCauses = 6
)

// ranked returns the failures that matter most first: new before inherited, strict before others, those that can be shrunk, and then the
// shortest runs. Repetitions of a cause come last, so that a frequent one cannot push a rare one out of the report.
func (t *tally) ranked() []*failure {
	rank := func(f *failure) []int {
		switch {
		case f.onBase.Inherited, f.recorded:
			return []int{2, f.shrinkRank(), f.events}
		case f.strictCause() == "":
			return []int{1, f.shrinkRank(), f.events}
		}
		return []int{0, f.shrinkRank(), f.events}
	}
	byRank := func(a, b *failure) int { return slices.Compare(rank(a), rank(b)) }

	var first, repeated []*failure
	seen := map[[2]string]bool{}
	for _, f := range slices.SortedStableFunc(slices.Values(t.failures), byRank) {
		if causes := [2]string{f.cause, f.strictCause()}; seen[causes] {
			repeated = append(repeated, f)
		} else {
			first = append(first, f)
			seen[causes] = true
		}
	}
	return append(first, repeated...)
}

// markdown returns the verdict, the failures and the totals. Every variable text is in a code block.
func (s *summary) markdown(verdict string, failures []*failure) []byte {
	var page, totals strings.Builder
	section := func(heading, content string) {
		fmt.Fprintf(&page, "%s\n\n", heading)
		for line := range strings.Lines(content) {
			fmt.Fprintf(&page, "    %s\n", text.Escape(strings.ReplaceAll(strings.TrimSuffix(line, "\n"), "\t", "  "))) // no text can end this block
		}
		page.WriteByte('\n')
	}

	s.printTotals(&totals)
	section("## Sweep "+verdict, totals.String())
	if len(failures) > 0 && s.Commit != unknownCommit {
		section("Run the commands below at this commit:", s.Commit)
	}

	for _, f := range failures[:min(len(failures), reportedFailures)] {
		commands := strings.Join(slices.Concat(f.commands, f.shrunk), "\n")
		section(fmt.Sprintf("### Seed %d", f.job.Seed),
			fmt.Sprintf("%.*s\n%.*s\n%s", reportedText, f.text, reportedText, f.onBase.Text, commands))
	}
	if more := len(failures) - reportedFailures; more > 0 {
		fmt.Fprintf(&page, "The log has %d more failures.\n", more)
	}
	return []byte(page.String())
}

// report writes the files of --report. The verdict is saved before shrinking too, because a CI job can time out meanwhile.
func (s *sweeping) report(ctx context.Context, sum *summary, verdict string) error {
	write := func() error {
		return runner.WriteFile(filepath.Join(s.reportDir, reportFile), sum.markdown(verdict, s.total.ranked()))
	}
	if err := write(); err != nil || s.passes(sum) {
		return err
	}
	s.explain(ctx)
	return write()
}

// explain writes a shrunk plan and a failure page for each cause that is new. An error does not change the sweep's verdict.
func (s *sweeping) explain(ctx context.Context) {
	done := map[string]bool{}
	for _, f := range s.total.ranked() {
		switch {
		case f.broken == nil:
			continue // only a violation can be shrunk
		case f.onBase.Inherited || f.recorded || done[f.cause]:
			continue // the cause is not new
		case len(done) == explainedCauses || ctx.Err() != nil:
			continue // no time is left
		}

		done[f.cause] = true
		seed := fmt.Sprint(f.job.Seed)
		stem := filepath.Join(s.reportDir, "seed-"+seed)
		page := stem + ".html"
		fmt.Printf("shrinking seed %s, and writing %s\n", seed, page)

		command := exec.CommandContext(ctx, s.program, "explain", "--seed", seed, "--profile", string(f.job.Profile), "--out", page,
			"--workers", fmt.Sprint(s.workers), "--mutant="+s.mutant)
		if f.job.Pebble {
			command.Args = append(command.Args, "--store", "pebble")
		}

		if out, err := command.CombinedOutput(); command.ProcessState.ExitCode() != 1 { // the status of a failing run
			fmt.Fprintf(os.Stderr, "cannot explain seed %s: %v\n%s", seed, err, out)
			continue
		}
		f.shrunk = []string{runner.WithMutant(runner.PlanCommand(stem+".min.plan", f.job.Pebble), s.mutant), "failure page: " + page}
	}
}

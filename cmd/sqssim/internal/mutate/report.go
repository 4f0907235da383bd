package mutate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/sim/mutants"
)

// The verdicts, as the JSON summary spells them.
const (
	caught        = "caught by the simulator"
	unitOnly      = "caught only by unit tests"
	notReached    = "not reached"
	unchanged     = "no trace changed"
	wrongHeadline = "wrong headline"
	survived      = "survived"
)

const rowFormat = "%-42s %6v %5v %-6s %-10s %8s  %s\n"

func (s *search) verdict() string {
	switch {
	case s.Catch != nil:
		return caught
	case len(s.Unexpected) > 0:
		return wrongHeadline
	case s.UnitTests != nil && s.UnitTests.Failed != "":
		return unitOnly
	case s.reached == 0:
		return notReached
	case s.ChangedTraces == 0 && len(s.uncompared) == 0:
		return unchanged
	}
	return survived
}

func (c *campaign) printf(format string, args ...any) {
	c.progress.Clear()
	fmt.Fprintf(c.output, format, args...)
}

func (c *campaign) showProgress(open []*search) {
	if len(open) > 0 {
		c.progress.Show("%d of %d done; run %d of %.45s", len(c.finished), len(c.selected), open[0].Runs+1, open[0].ID)
	}
}

func (c *campaign) printHeader() {
	c.printf(rowFormat, "mutant", "seed", "runs", "breaks", "found by", "seconds", "violation")
}

func (c *campaign) printRow(s *search) {
	seconds := fmt.Sprintf("%.1f", s.cpu.Seconds())
	details := func(f *failure) string {
		headline, _, _ := strings.Cut(f.Headline, "\n")
		return headline + "\n    " + runner.WithMutant(s.replayCommand(f.job), s.ID)
	}

	if f := s.Catch; f != nil {
		c.printf(rowFormat, s.ID, f.source(), s.Runs, f.Guarantee, f.check, seconds, details(f))
	} else {
		c.printf(rowFormat, s.ID, "-", s.Runs, "-", "-", seconds, strings.ToUpper(s.verdict()))
	}

	for _, f := range s.Unexpected {
		c.printf("    unexpected headline at seed %v, want %s: %s\n", f.source(), strings.Join(s.headlines, " or "), details(f))
	}
	if s.plan != "" && s.Catch == nil {
		c.printf("    FAIL %s no longer catches it: try another variation, or search for a new plan with\n"+
			"    go run ./cmd/sqssim mutants --only %s --profiles %s --shrink --out out\n", mutants.PlanFile(s.ID), s.ID, s.profile)
	}
}

func (f *failure) source() any {
	if f.Seed == 0 {
		return "plan"
	}
	return f.Seed
}

// printVerdicts lists the mutants that the simulator has missed, by verdict.
func (c *campaign) printVerdicts() {
	byVerdict := map[string][]*search{}
	for _, s := range slices.SortedFunc(slices.Values(c.finished), func(a, b *search) int { return byPosition(a.mutant, b.mutant) }) {
		byVerdict[s.verdict()] = append(byVerdict[s.verdict()], s)
	}

	for _, verdict := range []string{unitOnly, notReached, unchanged, wrongHeadline, survived} {
		for i, s := range byVerdict[verdict] {
			if i == 0 {
				c.printf("\n%s: %d\n", verdict, len(byVerdict[verdict]))
			}
			if s.File != "" {
				c.printf("  %v\n", s.Site)
			} else {
				c.printf("  %s [%s]\n", s.Change, s.ID)
			}
			if verdict == unitOnly {
				c.printf("      %s fails\n", s.UnitTests.Failed)
			}
			if s.Runs > 0 {
				c.printf("      its code ran in %d of %d runs, and changed %d of %d compared traces\n",
					s.reached, s.Runs, s.ChangedTraces, int(s.reached)-len(s.uncompared))
			}
		}
	}
	c.printf("\n")
}

// printTotals reports whether all mutants were caught within the limits.
func (c *campaign) printTotals() bool {
	var sizes []int
	var toCatch []uint64
	runs := uint64(0)
	stale := 0
	unexpected := 0
	for _, s := range c.finished {
		runs += s.Runs
		unexpected += len(s.Unexpected)
		if s.Catch == nil {
			continue
		}
		toCatch = append(toCatch, s.Runs)
		if s.Catch.Seed != s.hint && s.Catch.Seed != 0 {
			stale++
		}
		if c.shrink && s.Catch.check != "" {
			sizes = append(sizes, s.shrunkSize)
		}
	}

	if len(sizes) > 0 {
		c.printf("operations and faults after shrinking: median %d, maximum %d\n", median(sizes), slices.Max(sizes))
	}
	if stale > 0 && !c.record && c.profiles == nil {
		c.printf("missing or stale seeds in %s: %d; --record updates them\n", mutants.SeedsFile, stale)
	}
	if unexpected > 0 {
		c.printf("runs with an unexpected headline: %d\n", unexpected)
	}
	if len(c.leftOut) > 0 {
		c.printf("FAIL seeds or tests that fail without a mutant: %d\n", len(c.leftOut))
	}
	if n := len(c.selected) - len(c.finished); n > 0 {
		c.printf("mutants without a verdict: %d\n", n)
	}

	c.printf("caught %d of %d in %d runs", len(toCatch), len(c.finished), runs)
	if len(toCatch) == 0 {
		c.printf("\n")
		return false
	}
	c.printf("; seeds to catch: median %d, worst %d\n", median(toCatch), slices.Max(toCatch))
	if median(toCatch) > c.median && !c.automatic() {
		c.printf("FAIL the median exceeds --median %d\n", c.median)
		return false
	}
	return len(toCatch) == len(c.selected)
}

func median[T cmp.Ordered](values []T) T { return slices.Sorted(slices.Values(values))[len(values)/2] }

// summary is the file of --summary. Scripts read it, so the keys never change.
type summary struct {
	Sites            int            `json:"sites"` // the population from which the sample was drawn
	Selected         int            `json:"selected"`
	BaselineFailures []string       `json:"baselineFailures,omitempty"`
	SampleSeed       uint64         `json:"sampleSeed"`
	BaselineSeeds    int            `json:"baselineSeeds"`
	Counts           map[string]int `json:"counts"`
	Mutants          []summaryRow   `json:"mutants"`
}

type summaryRow struct {
	Verdict string `json:"verdict"`
	*search
}

// update changes the shared state and saves the summary, so that a killed campaign leaves its results.
func (c *campaign) update(change func()) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	return c.writeSummary()
}

func (c *campaign) writeSummary() error {
	if c.summaryFile == "" {
		return nil
	}

	sum := summary{c.available, len(c.selected), c.leftOut, c.sampleSeed, c.passing, map[string]int{}, []summaryRow{}}
	for _, s := range c.finished {
		sum.Counts[s.verdict()]++
		sum.Mutants = append(sum.Mutants, summaryRow{s.verdict(), s})
	}

	var file bytes.Buffer
	encoder := json.NewEncoder(&file)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(sum); err != nil {
		return err
	}
	return runner.WriteFile(c.summaryFile, file.Bytes())
}

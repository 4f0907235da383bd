package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"sqsd/sim"
	"sqsd/sim/mutants/auto"
)

// The verdicts on an automatic mutant.
const (
	autoCaught     = "caught by the simulator"
	autoUnitOnly   = "caught only by unit tests"
	autoNotReached = "not reached"
	autoUnchanged  = "no trace changed"
	autoSurvived   = "survived"
)

// autoSummary is what is known so far.
type autoSummary struct {
	Sites            int           `json:"sites"` // from which the sample was drawn
	Selected         int           `json:"selected"`
	BaselineFailures []string      `json:"baselineFailures,omitempty"`
	Mutants          []*autoResult `json:"-"`
}

type autoResult struct {
	auto.Site
	ReachingSeeds int         `json:"reachingSeeds"`
	Runs          uint        `json:"runs"`
	ChangedTraces int         `json:"changedTraces"`
	Catch         *autoCatch  `json:"catch,omitempty"`
	UnitTests     *unitResult `json:"unitTests,omitempty"` // nil if they were not tried
}

// autoCatch is a run that fails.
type autoCatch struct {
	Seed      uint64      `json:"seed"`
	Profile   sim.Profile `json:"profile"`
	Guarantee string      `json:"guarantee"` // "crash" or "limit" if the run did not finish
	Headline  string      `json:"headline"`
}

type unitResult struct {
	Runs   int    `json:"runs"`
	Failed string `json:"failed,omitempty"` // the name of a test
}

func (r *autoResult) verdict() (name, evidence string) {
	evidence = fmt.Sprintf("seeds: %d reach it, %d ran, %d changed their trace", r.ReachingSeeds, r.Runs, r.ChangedTraces)
	switch c := r.Catch; {
	case c != nil:
		return autoCaught, fmt.Sprintf("%s: %s --mutant %s", c.Guarantee, commandLine("replay", job{Seed: c.Seed, Profile: c.Profile}), r.ID)
	case r.UnitTests != nil && r.UnitTests.Failed != "":
		return autoUnitOnly, r.UnitTests.Failed + " fails; " + evidence
	case r.ReachingSeeds == 0:
		return autoNotReached, ""
	case r.ChangedTraces == 0:
		return autoUnchanged, evidence
	}
	return autoSurvived, evidence
}

// update changes the shared state and saves the summary, so that a killed test leaves its results.
func (a *autoTest) update(change func()) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	change()
	return a.writeSummary()
}

// leaveOut reports a seed or test that fails without a mutant.
func (a *autoTest) leaveOut(failure string) error {
	return a.update(func() {
		a.progress.end()
		fmt.Fprintf(a.output, "FAIL without a mutant, left out: %s\n", failure)
		a.summary.BaselineFailures = append(a.summary.BaselineFailures, failure)
	})
}

func (a *autoTest) writeSummary() error {
	if a.summaryFile == "" {
		return nil
	}
	type row struct {
		Verdict string `json:"verdict"`
		*autoResult
	}
	file := struct {
		autoSummary
		SampleSeed    uint64         `json:"sampleSeed"`
		BaselineSeeds int            `json:"baselineSeeds"`
		Counts        map[string]int `json:"counts"`
		Rows          []row          `json:"mutants"`
	}{a.summary, a.sampleSeed, len(a.baseline), map[string]int{}, []row{}}
	for _, r := range a.summary.Mutants {
		name, _ := r.verdict()
		file.Counts[name]++
		file.Rows = append(file.Rows, row{name, r})
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(file); err != nil {
		return err
	}
	return writeFile(a.summaryFile, text.Bytes())
}

// print lists the mutants by verdict, survivors last, and then the counts.
func (s *autoSummary) print(out io.Writer) {
	sorted := slices.SortedFunc(slices.Values(s.Mutants), func(a, b *autoResult) int { return byPosition(a.Site, b.Site) })
	counts := ""
	for _, section := range []string{autoCaught, autoUnitOnly, autoNotReached, autoUnchanged, autoSurvived} {
		n := 0
		for _, r := range sorted {
			name, evidence := r.verdict()
			if name != section {
				continue
			}
			if n++; n == 1 {
				fmt.Fprintf(out, "\n%s:\n", section)
			}
			if fmt.Fprintf(out, "  %v\n", r.Site); evidence != "" {
				fmt.Fprintf(out, "      %s\n", evidence)
			}
		}
		counts += fmt.Sprintf("%6d %s\n", n, section)
	}
	fmt.Fprintf(out, "\n%d of %d mutants tested:\n%s", len(s.Mutants), s.Selected, counts)
	if n := len(s.BaselineFailures); n > 0 {
		fmt.Fprintf(out, "FAIL seeds or tests that fail without a mutant: %d\n", n)
	}
}

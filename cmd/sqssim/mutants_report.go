package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/sim/mutants"
)

// verdict is the result of testing one mutant.
type verdict struct {
	mutant mutants.Mutant
	err    error
	runs   int
	took   time.Duration

	// These fields describe a caught mutant.
	violation  *model.Violation
	job        job
	shrunk     *shrinking // nil without --shrink
	shrinkTook time.Duration
	page       string // empty without --explain

	// These fields describe a survivor.
	reached    []outcome // runs that executed the mutated code, crashed or hung
	equivalent bool      // The search gave up, because no run changed its trace hash.
}

func (v *verdict) caught() bool { return v.err == nil && v.violation != nil }

// misleads reports whether the headline of a caught mutant is not among those that it declares.
func (v *verdict) misleads() bool {
	return v.caught() && len(v.mutant.Headlines) > 0 && !slices.Contains(v.mutant.Headlines, string(v.violation.Guarantee))
}

// printRound names the remaining mutants in every hundredth round.
func (h *mutationTest) printRound(n int, open []*mutantSearch) {
	if n%100 != 0 {
		return
	}
	var names []string
	for _, s := range open {
		names = append(names, s.mutant.Name)
	}
	fmt.Fprintf(h.output, "round %d, not caught yet: %s\n", n, strings.Join(names, ","))
}

func (h *mutationTest) printHeader() {
	shrunk := ""
	if h.shrink {
		shrunk = fmt.Sprintf("%10s %6s %7s", "operations", "faults", "seconds")
	}
	fmt.Fprintf(h.output, "%-42s %6s %5v %-6s %-10s %8s %s  %s\n",
		"mutant", "seed", "runs", "breaks", "found by", "seconds", shrunk, "violation")
}

// row formats a mutant's row of the table.
func (h *mutationTest) row(v *verdict) string {
	name, seconds := v.mutant.Name, v.took.Seconds()
	if v.err != nil {
		return fmt.Sprintf("%-42s FAILED: %v", name, v.err)
	}
	if !v.caught() {
		label, detail := "SURVIVED", fmt.Sprintf("Its code ran in %d of %d seeds", len(v.reached), v.runs)
		if v.equivalent {
			label = "EQUIVALENT as far as tested"
			detail += " and changed no trace hash. It has no effect, or needs a rarer state: --equivalent-after 0 keeps searching"
		}
		return fmt.Sprintf("%-42s %6s %5v %-6s %-10s %8.1f  %s: %s\n    %s.",
			name, "-", v.runs, "-", "-", seconds, label, v.mutant.Description, detail)
	}
	shrunk := ""
	if v.shrunk != nil {
		steps, faults := v.shrunk.failing.Plan.Size()
		shrunk = fmt.Sprintf("%10d %6d %7.1f", steps, faults, v.shrinkTook.Seconds())
	}
	headline, _, _ := strings.Cut(v.violation.Error(), "\n")
	row := fmt.Sprintf("%-42s %6d %5d %-6s %-10s %8.1f %s  %s",
		name, v.job.Seed, v.runs, v.violation.Guarantee, v.violation.Check, seconds, shrunk, headline)
	if v.misleads() {
		row += fmt.Sprintf("\n    WRONG HEADLINE: %s, want %s", v.violation.Guarantee, strings.Join(v.mutant.Headlines, " or "))
		row += "\n    " + (&source{mutant: name}).replay(v.job)
	}
	if v.page != "" {
		row += fmt.Sprintf("\n%47s page: %s", "", v.page)
	}
	return row
}

// printSummary ends the table, and reports whether all mutants were caught within the limits.
func (h *mutationTest) printSummary(verdicts []verdict) bool {
	var sizes, seeds []int
	runs, stale, misleading := 0, 0, 0
	for _, v := range verdicts {
		if v.shrunk != nil {
			steps, faults := v.shrunk.failing.Plan.Size()
			sizes = append(sizes, steps+faults)
		}
		if v.misleads() {
			misleading++
		}
		if runs += v.runs; v.caught() {
			seeds = append(seeds, v.runs)
		}
		if v.caught() && v.job.Seed != h.recorded[v.mutant.Name] {
			stale++
		}
	}
	if slices.Sort(sizes); len(sizes) > 0 {
		fmt.Fprintf(h.output, "operations and faults after shrinking: median %d, maximum %d\n", sizes[len(sizes)/2], sizes[len(sizes)-1])
	}
	if stale > 0 && !h.record && h.profiles == nil {
		fmt.Fprintf(h.output, "missing or stale seeds in %s: %d; --record updates them\n", mutants.SeedsFile, stale)
	}
	if misleading > 0 {
		fmt.Fprintf(h.output, "wrong headlines: %d\n", misleading)
	}
	slices.Sort(seeds)
	fmt.Fprintf(h.output, "caught %d of %d in %d runs", len(seeds), len(verdicts), runs)
	if len(seeds) == 0 {
		fmt.Fprintln(h.output)
		return false
	}
	median := uint64(seeds[len(seeds)/2])
	fmt.Fprintf(h.output, "; seeds to catch: median %d, worst %d (limits: %d and %d)\n", median, slices.Max(seeds), h.median, h.seeds)
	return len(seeds) == len(verdicts) && median <= h.median && misleading == 0
}

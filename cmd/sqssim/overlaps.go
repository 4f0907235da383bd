package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"

	"sqsd/sim"
)

// summaryOverlap counts the runs in which two activities were in progress in a shard at the same time.
type summaryOverlap struct {
	Activities [2]string `json:"activities"`
	Runs       int       `json:"runs"`
	Expected   float64   `json:"expected"`             // runs, at least
	Impossible string    `json:"impossible,omitempty"` // the reason

	pair sim.Pair
}

func (t *tally) overlaps() (all []summaryOverlap) {
	for _, p := range sim.Pairs() {
		all = append(all, summaryOverlap{
			Activities: [2]string{p.A.String(), p.B.String()}, Runs: t.probes[p.Probe()].runs, Expected: t.expected(p.Probe()),
			Impossible: p.Impossible(), pair: p,
		})
	}
	return all
}

func isOverlapProbe(name string) bool {
	return slices.ContainsFunc(sim.Pairs(), func(p sim.Pair) bool { return p.Probe() == name })
}

// printOverlapCount prints the line of the totals.
func (s *summary) printOverlapCount(out io.Writer) {
	possible, seen := 0, 0
	for _, o := range s.Overlaps {
		if o.Impossible == "" {
			possible, seen = possible+1, seen+min(o.Runs, 1)
		}
	}
	fmt.Fprintf(out, "overlaps:  %d of %d possible pairs of activities\n", seen, possible)
}

// printOverlaps prints the runs of each pair as a triangular matrix, and the reasons for its gaps.
func (s *summary) printOverlaps(out io.Writer) {
	cells := map[sim.Pair]string{}
	for _, o := range s.Overlaps {
		if cells[o.pair] = strconv.Itoa(o.Runs); o.Impossible != "" && o.Runs == 0 {
			cells[o.pair] = "-"
		}
	}
	fmt.Fprintf(out, "\n%-20s", "runs with overlap")
	for column := range sim.Activities - 1 {
		fmt.Fprintf(out, "%6d", column+1)
	}
	for row := range sim.Activities {
		fmt.Fprintf(out, "\n%2d %s", row+1, row)
		indent := 17 - len(row.String())
		for column := range row {
			fmt.Fprintf(out, "%*s", indent+6, cells[sim.Pair{A: column, B: row}])
			indent = 0
		}
	}
	fmt.Fprintln(out)
	for _, o := range s.Overlaps {
		if o.Impossible != "" {
			fmt.Fprintf(out, "- %v is impossible: %s\n", o.pair, o.Impossible)
		}
	}
	fmt.Fprintln(out)
}

package sweep

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"sqsd/sim/world"
)

// summaryOverlap counts the runs in which two activities were in progress in a shard at the same time, or two features met in a queue.
type summaryOverlap struct {
	Activities [2]string `json:"activities"`
	Runs       int       `json:"runs"`
	Expected   float64   `json:"expected"`             // the minimum expected number of runs
	Impossible string    `json:"impossible,omitempty"` // the reason

	pair world.Pair
}

func (t *tally) overlaps() (all []summaryOverlap) {
	for _, p := range world.Pairs() {
		all = append(all, summaryOverlap{
			Activities: [2]string{p.A.String(), p.B.String()}, Runs: t.probes[p.Probe()].runs, Expected: t.expected(p.Probe()),
			Impossible: p.Impossible(), pair: p,
		})
	}
	return all
}

func isOverlapProbe(name string) bool {
	return slices.ContainsFunc(world.Pairs(), func(p world.Pair) bool { return p.Probe() == name })
}

// printOverlapCount prints the line of the totals.
func (s *summary) printOverlapCount(out io.Writer) {
	var counts []string
	for _, m := range world.Matrices() {
		possible, seen := 0, 0
		for _, o := range s.Overlaps {
			if o.Impossible == "" && m.Has(o.pair) {
				possible++
				seen += min(o.Runs, 1)
			}
		}
		counts = append(counts, fmt.Sprintf("%d of %d possible pairs of %s", seen, possible, m.Name))
	}
	fmt.Fprintf(out, "overlaps:  %s\n", strings.Join(counts, ", "))
}

func (s *summary) printOverlaps(out io.Writer) {
	for _, m := range world.Matrices() {
		s.printMatrix(out, m)
	}
	fmt.Fprintln(out)
}

// printMatrix prints the runs of each pair as a triangle, and the reasons for its gaps.
func (s *summary) printMatrix(out io.Writer, m world.Matrix) {
	cells := map[world.Pair]string{}
	for _, o := range s.Overlaps {
		cells[o.pair] = strconv.Itoa(o.Runs)
		if o.Impossible != "" && o.Runs == 0 {
			cells[o.pair] = "-"
		}
	}

	fmt.Fprintf(out, "\n%-20s", "runs by "+m.Name)
	for column := range m.End - m.First - 1 {
		fmt.Fprintf(out, "%6d", column+1)
	}

	for row := m.First; row < m.End; row++ {
		fmt.Fprintf(out, "\n%2d %s", row-m.First+1, row)
		indent := 17 - len(row.String())
		for column := m.First; column < row; column++ {
			fmt.Fprintf(out, "%*s", indent+6, cells[world.Pair{A: column, B: row}])
			indent = 0
		}
	}
	fmt.Fprintln(out)

	for _, o := range s.Overlaps {
		if o.Impossible != "" && m.Has(o.pair) {
			fmt.Fprintf(out, "- %v is impossible: %s\n", o.pair, o.Impossible)
		}
	}
}

package sweep

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/model"
	"sqsd/sim/world"
)

// listedSeeds is the number of seeds that the text report names per group.
const listedSeeds = 20

// summaryFailure groups the failures that have one cause. Seed, Text, Violation and Commands describe the lowest seed.
type summaryFailure struct {
	Kind  string `json:"kind"`
	Seeds int    `json:"seeds"`
	Seed  uint64 `json:"seed"`
	Text  string `json:"text"`
	// Violation is nil if the run hung, crashed or was not deterministic.
	Violation *model.Violation `json:"violation,omitempty"`
	Commands  []string         `json:"commands"`
	Runs      []summaryRun     `json:"runs"` // those that can be shrunk first, then the shortest

	shortest failure
}

type summaryRun struct {
	Seed     uint64        `json:"seed"`
	Profile  world.Profile `json:"profile"`
	Events   int           `json:"events"` // 0 if the run did not finish
	Text     string        `json:"text"`
	Commands []string      `json:"commands"`
	// StrictCause is set if a gate never tolerates the failure.
	StrictCause string     `json:"strictCause,omitempty"`
	Base        comparison `json:"base,omitzero"`
	// LaterCauses are those of the violations after the headline. Recorded means that --findings accepts the failure.
	LaterCauses []string `json:"laterCauses,omitempty"`
	Recorded    bool     `json:"recorded,omitempty"`
}

// groups returns the failures by cause: first those that can be shrunk, and among equals the most frequent first.
func (t *tally) groups() (groups []summaryFailure) {
	bySeed := func(a, b *failure) int { return cmp.Compare(a.job.Seed, b.job.Seed) }
	for cause, failures := range t.byCause { // order: sorted below
		slices.SortFunc(failures, func(a, b *failure) int { return cmp.Or(a.shrinkRank()-b.shrinkRank(), a.events-b.events, bySeed(a, b)) })
		f := slices.MinFunc(failures, bySeed)
		if f.broken != nil {
			cause = string(f.broken.Guarantee) + " " + cause
		}

		g := summaryFailure{cause, len(failures), f.job.Seed, f.text, f.broken, f.commands, nil, *failures[0]}
		for _, f := range failures {
			g.Runs = append(g.Runs, summaryRun{
				f.job.Seed, f.job.Profile, f.events, f.text, f.commands, f.strictCause(), f.onBase, f.causes()[1:], f.recorded,
			})
		}
		groups = append(groups, g)
	}

	slices.SortFunc(groups, func(a, b summaryFailure) int {
		return cmp.Or(a.shortest.shrinkRank()-b.shortest.shrinkRank(), b.Seeds-a.Seeds, cmp.Compare(a.Seed, b.Seed))
	})
	return groups
}

// shrinkRank is 0 if shrinking can remove the steps of a failure, and 1 for an isolated scenario or a run without a violation.
func (f *failure) shrinkRank() int {
	if f.broken != nil && f.broken.Scenario == "" {
		return 0
	}
	return 1
}

func (s *summary) printGroups(out io.Writer) {
	for i, g := range s.Failures {
		fmt.Fprintf(out, "cause %d of %d: %s\n  seeds (%d), shortest run first:", i+1, len(s.Failures), g.Kind, g.Seeds)
		for _, r := range g.Runs[:min(g.Seeds, listedSeeds)] {
			fmt.Fprintf(out, " %d", r.Seed)
			if r.Base.Inherited {
				fmt.Fprint(out, " (inherited)")
			} else if r.Recorded {
				fmt.Fprint(out, " (recorded)")
			}
		}
		if g.Seeds > listedSeeds {
			fmt.Fprint(out, " …")
		}
		fmt.Fprintf(out, "\n  seed %d: %s\n%s", g.shortest.job.Seed, g.shortest.text, runner.Indented(g.shortest.commands))
	}
}

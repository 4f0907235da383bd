// Package check runs every checker on a history: log replay, the client-side invariants and the linearizability search.
package check

import (
	"sqsd/model"
	"sqsd/model/invariants"
	"sqsd/model/linearize"
	"sqsd/model/spec"
)

// Report is what the checkers found in a history.
type Report struct {
	// Violations are in the order of the checks. The first one names the broken promise best.
	Violations []*model.Violation
	// Partitions is how many messages and queue names were searched, Unknown how many searches took too many steps for a verdict.
	Partitions, Unknown int
	// Offending are the illegal partitions.
	Offending []*linearize.Partition
}

// Run runs all checks: the replay of the log if there is one, the linear checks, and the searches.
func Run(h *model.History) *Report {
	r := &Report{}
	if len(h.Commits) > 0 {
		r.Violations = spec.Replay(h)
	}
	r.Violations = append(r.Violations, invariants.Check(h)...)
	for _, p := range linearize.Check(h, linearize.DefaultSteps()) {
		r.Partitions++
		switch p.Verdict {
		case linearize.Illegal:
			r.Offending = append(r.Offending, p)
			r.Violations = append(r.Violations, p.Violation())
		case linearize.Unknown:
			r.Unknown++
		}
	}
	return r
}

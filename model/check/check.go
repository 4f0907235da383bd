// Package check runs every checker on a history: log replay, the client-side invariants and the linearizability search.
package check

import (
	"sqsd/model"
	"sqsd/model/invariants"
	"sqsd/model/linearize"
	"sqsd/model/lists"
	"sqsd/model/spec"
)

// Report is the result of all checkers.
type Report struct {
	// Violations are in the order of the checks. The first one is the most specific.
	Violations []*model.Violation
	// Partitions counts the messages and queue names that were searched, and Unknown the searches that ran out of steps.
	Partitions, Unknown int
	// Offending are the illegal partitions.
	Offending []*linearize.Partition
}

// Run checks a history, cheapest checker first: log replay if there is a log, then the invariants, then the linearizability search.
func Run(h *model.History) *Report {
	r := &Report{}
	if len(h.Commits) > 0 {
		replayed := *h
		replayed.Postponed = map[string]bool{}
		h = &replayed
		r.Violations = spec.Replay(h)
	}

	for _, e := range eras(h) {
		r.checkClients(&e)
	}

	r.Violations = append(r.Violations, lists.Map(r.Offending, (*linearize.Partition).Violation)...)
	return r
}

// checkClients runs the checkers that use only what clients observed.
func (r *Report) checkClients(e *era) {
	isChecked := func(v *model.Violation) bool { return !e.forked[v.Queue] } // a subscription may still refer to a forked queue
	r.Violations = append(r.Violations, lists.Filter(invariants.Check(&e.History), isChecked)...)
	for _, p := range linearize.Check(&e.History, linearize.DefaultSteps()) {
		r.Partitions++
		switch p.Verdict {
		case linearize.Illegal:
			r.Offending = append(r.Offending, p)
		case linearize.Unknown:
			r.Unknown++
		}
	}
}

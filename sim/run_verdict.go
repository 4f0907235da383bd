package sim

import (
	"cmp"
	"slices"

	"sqsd/model"
	modelcheck "sqsd/model/check"
)

// check runs all checkers on the history and picks the most specific violation. A difference between replicas that no client could
// observe is reported only if there is no other violation.
func (r *Report) check(w *World) {
	found := modelcheck.Run(&r.History)
	r.Searches, r.Inconclusive, r.Offending = found.Partitions, found.Unknown, found.Offending
	explained := found.Violations[:len(found.Violations)-len(found.Offending)]
	if len(explained) == 0 {
		explained = found.Violations // porcupine, last in the list, can only say that there is no explanation
	}
	all := append(slices.Clip(explained), w.findings.LostByDifference(&r.History))
	if r.Violation == nil {
		w.on.finished.Publish(func(v *model.Violation) { all = append(all, v) })
	} else {
		all = append(all, r.Violation)
		r.Violation = nil
	}
	all = slices.DeleteFunc(append(all, w.findings.Outage), func(v *model.Violation) bool { return v == nil })
	for _, v := range all {
		if r.Violation == nil || specificity(v) > specificity(r.Violation) {
			r.Violation = v
		}
	}
	if w.findings.Difference != nil {
		r.Violation = cmp.Or(r.Violation, w.findings.Difference)
		all = append(all, w.findings.Difference)
	}
	r.Also = slices.DeleteFunc(all, func(v *model.Violation) bool { return v == r.Violation })
}

// specificity ranks violations. Every wrong response violates linearizability, so any other guarantee is more informative, and so
// is a violation that names a message.
func specificity(v *model.Violation) (rank int) {
	if v.Guarantee != model.Linearizable {
		rank += 2
	}
	if v.Message != "" {
		rank++
	}
	if v.Guarantee == model.AtomicMoves && v.Check == model.ByReplay && v.Queue != "" && v.Location != nil && len(v.Operations) == 0 {
		rank += 2 // a wrong step of a split or transfer explains the messages that are lost after it
	}
	return rank
}

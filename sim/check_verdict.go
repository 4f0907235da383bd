package sim

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/model/check"
	"sqsd/model/spec"
)

// check runs all checkers on the history and picks the most specific violation. A difference between replicas that no client could
// observe is reported only if there is no other violation.
func (r *Report) check(w *World) {
	found := check.Run(&r.History)
	r.Searches, r.Inconclusive, r.Offending = found.Partitions, found.Unknown, found.Offending
	explained := found.Violations[:len(found.Violations)-len(found.Offending)]
	if len(explained) == 0 {
		explained = found.Violations // porcupine, last in the list, can only say that there is no explanation
	}
	all := append(slices.Clip(explained), w.lostByDifference(&r.History))
	if r.Violation == nil {
		all = append(all, w.checkReleasedDeliveries(), w.checkAbandonedReceives(), w.checkElections(), w.checkEffectTimes())
	} else {
		all = append(all, r.Violation)
		r.Violation = nil
	}
	all = slices.DeleteFunc(append(all, w.outage), func(v *model.Violation) bool { return v == nil })
	for _, v := range all {
		if r.Violation == nil || specificity(v) > specificity(r.Violation) {
			r.Violation = v
		}
	}
	if w.difference != nil {
		r.Violation = cmp.Or(r.Violation, w.difference)
		all = append(all, w.difference)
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

// lostByDifference says what a client would lose by the answer of the replica that differs.
func (w *World) lostByDifference(h *model.History) *model.Violation {
	if w.otherResult == nil {
		return nil
	}
	v := spec.CheckDivergence(h, w.otherResult)
	if v != nil {
		v.Text = model.NewPhrase("%v, because %v", v.Text, w.difference.Text)
	}
	return v
}

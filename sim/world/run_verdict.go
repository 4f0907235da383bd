package world

import (
	"cmp"
	"slices"
	"time"

	"sqsd/model"
	modelcheck "sqsd/model/check"
)

// check runs all checkers on the history, even if a violation has stopped the run, and orders the violations. A difference between
// replicas follows those that clients could observe.
func (r *Report) check(w *World) {
	if r.Violation != nil {
		defer func() { // the bug that stopped the run may have left a history that the checkers cannot read
			if why := recover(); why != nil {
				v := model.NewViolation(model.ByFinalCheck, r.Violation.Guarantee, "", "", "cannot check the history: %v", why)
				v.Panic = "a check of the history"
				r.Also = append(r.Also, v)
			}
		}()
	}

	found := modelcheck.Run(&r.History)
	r.Searches = found.Partitions
	r.Inconclusive = found.Unknown
	r.Offending = found.Offending
	explained := found.Violations[:len(found.Violations)-len(found.Offending)]
	if len(explained) == 0 {
		explained = found.Violations // porcupine, last in the list, can only report that no linearization exists
	}

	all := append(slices.Clip(explained), w.findings.LostByDifference(&r.History))
	isPartial := w.plan.Scenario != "" || (w.plan.StopAt > 0 && w.Now() >= w.plan.StopAt)
	if r.Violation == nil && !isPartial {
		w.on.finished.Publish(func(v *model.Violation) { all = append(all, v) })
	}
	all = slices.DeleteFunc(append(all, r.Violation, w.findings.Outage), func(v *model.Violation) bool { return v == nil })
	all = append(all, w.findings.Later...)

	times := map[*model.Violation]time.Duration{}
	for _, v := range all {
		times[v] = cmp.Or(w.foundAt[v], shownAt(v, &r.History, w.seen.Log.AppliedAt), r.Virtual)
	}
	times[r.Violation] = r.Virtual // it may name operations or commands that were still correct
	orderViolations(all, times)

	if d := w.findings.Difference; d != nil {
		at := len(all)
		if stop := r.Violation; stop != nil && stop.Guarantee == d.Guarantee && len(stop.Operations) == 0 {
			at = slices.Index(all, stop) // no client saw that either, and it came later
		}
		all = slices.Insert(all, at, d)
	}

	r.Violation = nil
	if len(all) > 0 {
		r.Violation = all[0]
		r.Also = all[1:]
		r.FailedAt = cmp.Or(times[all[0]], w.foundAt[all[0]])
	}
}

// shownAt returns the time of the command or of the last response that exposes a violation, or 0 if only the end of the run does.
func shownAt(v *model.Violation, h *model.History, appliedAt []time.Duration) (at time.Duration) {
	if v.Check == model.ByInvariants && v.Guarantee == model.Durable {
		return 0 // the send of a lost message says nothing about when it was lost
	}

	for i := range h.Commits {
		switch c, l := h.Commits[i].At.Location(), v.Location; {
		case l == nil:
		case c == *l:
			at = appliedAt[i]
		case l.Read && len(v.Operations) == 0 && c.Shard == l.Shard && c.Index <= l.Index: // a read is exposed by the last command before it
			at = appliedAt[i]
		}
	}

	if at > 0 {
		return at
	}

	for i := range h.Operations {
		switch o := &h.Operations[i]; {
		case !slices.Contains(v.Operations, o.ID):
		case o.Unknown:
			at = max(at, time.Duration(o.Call))
		default:
			at = max(at, time.Duration(o.Return))
		}
	}
	return at
}

// orderViolations sorts violations by time, except that wrong backups, repairs and statistics come last: they usually reflect a state that
// was already wrong. So does an isolated scenario, which cannot be shrunk. Every wrong response violates linearizability, so a more
// specific violation of the same queue replaces it at the head.
func orderViolations(all []*model.Violation, times map[*model.Violation]time.Duration) {
	rank := func(v *model.Violation) int {
		switch {
		case v.Scenario != "":
			return 2
		case v.Check != model.ByReplay || len(v.Operations) > 0 || (v.Location != nil && !v.Location.Read):
			return 0
		case v.Message != "":
			return 1
		}
		return 2
	}

	slices.SortStableFunc(all, func(a, b *model.Violation) int { return cmp.Or(rank(a)-rank(b), cmp.Compare(times[a], times[b])) })

	specific := slices.IndexFunc(all, func(v *model.Violation) bool {
		return v.Guarantee != model.Linearizable && v.Queue == all[0].Queue && v.Message != "" && rank(v) == 0
	})
	if specific > 0 && all[0].Guarantee == model.Linearizable {
		head := all[specific]
		copy(all[1:], all[:specific])
		all[0] = head
	}
}

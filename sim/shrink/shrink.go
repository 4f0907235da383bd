// Package shrink minimizes a failing plan: it searches for a smaller plan whose run fails the same check.
//
// [Minimize] first keeps only the steps near the operations that expose the failure. It then removes steps, faults and admin commands,
// by kind and in ever smaller chunks (delta debugging), resets settings to simple values, and simplifies the remaining requests. Any
// removal shifts the random numbers drawn after it, so a candidate that passes is retried with other variations of the environment.
//
// The package only generates candidates. The caller's [Attempt] runs them, which lets sqssim use several worker processes.
package shrink

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"sqsd/sim"
)

// Failing is a plan whose run breaks a promise.
type Failing struct {
	// Plan is that in the run's report.
	Plan sim.Plan
	// Operations are those that show it, where known.
	Operations []int
}

// Attempt runs candidates until it has found the first one that fails as it should. It returns the index of that one, or -1. The
// result must not depend on how many runs it makes at a time.
type Attempt func(candidates int, candidate func(i int) sim.Plan) (first int, failing Failing)

// Minimize returns the smallest plan that it finds. The given one must fail.
func Minimize(failing Failing, attempt Attempt) sim.Plan {
	s := &shrinker{best: failing.Plan, shown: failing.Operations, attempt: attempt}
	s.focus()
	s.truncate()
	s.removeObvious()
	for range maxRounds {
		before := s.best.Text("")
		s.removeKinds()
		s.configure(settingsAtOnce) // most are irrelevant, and the time may run out in the next pass
		s.removeChunks()
		s.configure(1)
		s.simplifySteps()
		s.removePairs()
		if s.best.Text("") == before {
			break
		}
	}
	s.tidy()
	return s.best
}

const (
	settingsAtOnce = 8
	maxRounds      = 6
	maxPaired      = 30 // items of which any two are tried to be left out together
)

type shrinker struct {
	best    sim.Plan
	shown   []int // operations that show how it fails
	attempt Attempt
	quick   bool // see removeObvious
}

// removeObvious is a first round that does not retry small plans. Each step that the failure needs costs a whole run per variation, so
// the time could otherwise run out before any setting is tried.
func (s *shrinker) removeObvious() {
	s.quick = true
	s.removeKinds()
	s.configure(settingsAtOnce)
	s.removeChunks()
	s.configure(1)
	s.quick = false
}

// try replaces the best plan by the first candidate that fails in one of some variations. It returns the index of the candidate,
// or -1.
func (s *shrinker) try(variations, candidates int, candidate func(i int) sim.Plan) int {
	i, failing := s.attempt(candidates*variations, func(i int) sim.Plan {
		p := candidate(i / variations)
		p.Variation += uint64(i % variations)
		return p
	})
	if i < 0 {
		return -1
	}
	s.best, s.shown = failing.Plan, failing.Operations
	return i / variations
}

// variations is how many variations are worth a try. Small plans run fast and depend more on chance.
func (s *shrinker) variations() int {
	steps, faults := s.best.Size()
	switch size := steps + faults; {
	case size > 300:
		return 1
	case size > 60:
		return 3
	case s.quick:
		return 1
	case size > 20:
		return 6
	}
	return 10
}

// item is a step or a fault.
type item struct {
	step  *sim.Step
	fault *sim.FaultEvent
}

func (i item) at() time.Duration {
	if i.fault != nil {
		return i.fault.At
	}
	return i.step.At
}

// items are the steps and faults of a plan in order of time.
func itemsOf(p *sim.Plan) []item {
	var list []item
	for i := range p.Script.Faults {
		list = append(list, item{fault: &p.Script.Faults[i]})
	}
	for i := range p.Script.Steps {
		list = append(list, item{step: &p.Script.Steps[i]})
	}
	slices.SortStableFunc(list, func(a, b item) int { return cmp.Compare(a.at(), b.at()) })
	return list
}

// keeping is the plan with only some of its items. Steps that refer to a missing one are left out, too.
func keeping(p *sim.Plan, keep func(i int, it item) bool) sim.Plan {
	kept := *p
	kept.Script = &sim.Script{}
	earlier := map[int]bool{}
	for i, it := range itemsOf(p) {
		switch {
		case !keep(i, it):
		case it.fault != nil:
			kept.Script.Faults = append(kept.Script.Faults, *it.fault)
		default:
			if step, ok := it.step.KeepReferences(func(n int) bool { return earlier[n] }); ok {
				earlier[step.Number] = true
				kept.Script.Steps = append(kept.Script.Steps, step)
			}
		}
	}
	return kept
}

// kinds are ways to sort items into kinds. Each kind is tried to be left out as a whole.
var kinds = []func(it item) string{
	func(it item) string {
		switch {
		case it.fault == nil:
			return ""
		case it.fault.IsAdmin():
			return "admin commands"
		}
		return "faults"
	},
	func(it item) string {
		if it.fault != nil {
			return it.fault.Name()
		}
		return ""
	},
	func(it item) string {
		if it.step != nil {
			return it.step.Request.Resource().Key()
		}
		return ""
	},
	func(it item) string {
		if it.step != nil {
			return it.step.Request.Action()
		}
		return ""
	},
	func(it item) string {
		if it.step != nil {
			return strconv.Itoa(it.step.Client)
		}
		return ""
	},
}

func (s *shrinker) removeKinds() {
	for _, kind := range kinds {
		count := map[string]int{}
		for _, it := range itemsOf(&s.best) {
			count[kind(it)]++
		}
		delete(count, "")
		names := slices.Sorted(maps.Keys(count))
		// The largest first.
		slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(count[b], count[a]) })
		for len(names) > 0 {
			i := s.try(s.variations(), len(names), func(i int) sim.Plan {
				return keeping(&s.best, func(_ int, it item) bool { return kind(it) != names[i] })
			})
			if i < 0 {
				break
			}
			names = names[i+1:]
		}
	}
}

// removeChunks leaves out neighbouring items, from large chunks to single items.
func (s *shrinker) removeChunks() {
	for size := len(itemsOf(&s.best)) / 2; size > 0; {
		removed := s.removeChunksOf(size)
		if removed && size == 1 {
			continue
		}
		size /= 2
	}
}

// removeChunksOf goes through the chunks of a size from the end to the beginning.
func (s *shrinker) removeChunksOf(size int) (removed bool) {
	for end := len(itemsOf(&s.best)); end > 0; {
		i := s.try(s.variations(), (end+size-1)/size, func(i int) sim.Plan {
			to := end - i*size
			return keeping(&s.best, func(i int, _ item) bool { return i < to-size || i >= to })
		})
		if i < 0 {
			return removed
		}
		removed = true
		end = min(end-(i+1)*size, len(itemsOf(&s.best)))
	}
	return removed
}

// removePairs leaves out two items that can only go together.
func (s *shrinker) removePairs() {
	for {
		n := len(itemsOf(&s.best))
		if n > maxPaired {
			return
		}
		var pairs [][2]int
		for a := range n {
			for b := range a {
				pairs = append(pairs, [2]int{a, b})
			}
		}
		i := s.try(min(4, s.variations()), len(pairs), func(i int) sim.Plan {
			return keeping(&s.best, func(at int, _ item) bool { return at != pairs[i][0] && at != pairs[i][1] })
		})
		if i < 0 {
			return
		}
	}
}

package shrink

import (
	"slices"
	"time"

	"sqsd/sim"
)

// configure makes those of sim.Simplifications after which the plan still fails, in groups of a size.
func (s *shrinker) configure(size int) {
	groups := slices.Collect(slices.Chunk(sim.Simplifications, size))
	for from := 0; ; {
		var changed []sim.Plan
		var which []int
		for i, group := range groups[from:] {
			p := keeping(&s.best, func(int, item) bool { return true })
			for _, change := range group {
				change(&p)
			}
			if p.Text("") != s.best.Text("") {
				changed, which = append(changed, p), append(which, from+i)
			}
		}
		i := s.try(min(4, s.variations()), len(changed), func(i int) sim.Plan { return changed[i] })
		if i < 0 {
			return
		}
		from = which[i] + 1
	}
}

// simplifySteps leaves out losses, members of requests and entries of batches.
func (s *shrinker) simplifySteps() {
	for i := 0; i < len(s.best.Script.Steps); i++ {
		for from := 0; i < len(s.best.Script.Steps); {
			simpler := s.best.Script.Steps[i].Simpler()
			from = min(from, len(simpler))
			chosen := s.try(min(3, s.variations()), len(simpler)-from, func(choice int) sim.Plan {
				p := keeping(&s.best, func(int, item) bool { return true })
				p.Script.Steps[i] = simpler[from+choice]
				// Steps that refer to something missing go, too.
				return keeping(&p, func(int, item) bool { return true })
			})
			if chosen < 0 {
				break
			}
			from += chosen
		}
	}
}

// tidy makes the plan's times easier to read: shorter waits, whole milliseconds.
func (s *shrinker) tidy() {
	for i := len(itemsOf(&s.best)) - 1; i >= 0; i-- {
		if i >= len(itemsOf(&s.best)) {
			continue
		}
		s.try(s.variations(), 2, func(choice int) sim.Plan {
			return closingGap(&s.best, i, []time.Duration{100, 1000}[choice]*time.Millisecond)
		})
	}
	for _, unit := range []time.Duration{10 * time.Millisecond, time.Millisecond, time.Microsecond} {
		if s.try(s.variations(), 1, func(int) sim.Plan { return rounded(&s.best, unit) }) >= 0 {
			return
		}
	}
}

// closingGap is the plan in which an item comes soon after the one before, and all later ones earlier, too.
func closingGap(p *sim.Plan, i int, most time.Duration) sim.Plan {
	earlier := keeping(p, func(int, item) bool { return true })
	items := itemsOf(&earlier)
	before := time.Duration(0)
	if i > 0 {
		before = items[i-1].at()
	}
	by := items[i].at() - before - most
	if by <= 0 {
		return earlier
	}
	for _, it := range items[i:] {
		it.move(it.at() - by)
	}
	earlier.Chaos = max(0, earlier.Chaos-by)
	return earlier
}

// rounded is the plan with its times rounded to a unit.
func rounded(p *sim.Plan, unit time.Duration) sim.Plan {
	r := keeping(p, func(int, item) bool { return true })
	for _, it := range itemsOf(&r) {
		it.move(it.at().Round(unit))
		if it.fault != nil {
			it.fault.Duration = it.fault.Duration.Round(unit)
			it.fault.Times = slices.Clone(it.fault.Times)
			for i := range it.fault.Times {
				it.fault.Times[i] = it.fault.Times[i].Round(unit)
			}
		}
	}
	r.Chaos = r.Chaos.Round(unit)
	return r
}

func (i item) move(at time.Duration) {
	if i.fault != nil {
		i.fault.At = at
	} else {
		i.step.At = at
	}
}

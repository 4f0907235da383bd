package shrink

import (
	"slices"
	"time"

	"sqsd/model/lists"
	"sqsd/sim/world"
)

// configure applies those of the simplifications after which the plan still fails.
func (s *shrinker) configure(simplifications []func(*world.Plan)) {
	apply := func(changes []func(*world.Plan)) world.Plan {
		p := clone(&s.Plan)
		for _, change := range changes {
			change(&p)
		}
		return p
	}

	settings := func(p world.Plan) string {
		p.Script = &world.Script{}
		return p.Text("")
	}

	reduce(s, func() (effective []func(*world.Plan)) {
		before := settings(s.Plan)
		for i, change := range simplifications {
			if settings(apply(simplifications[i:i+1])) != before {
				effective = append(effective, change)
			}
		}
		return effective
	}, apply)
}

// simplifySteps removes losses, request fields and batch entries.
func (s *shrinker) simplifySteps() {
	for i := 0; i < len(s.Plan.Script.Steps); i++ {
		for from := 0; i < len(s.Plan.Script.Steps); {
			simpler := s.Plan.Script.Steps[i].Simpler()
			from = min(from, len(simpler))
			chosen := s.try(1, len(simpler)-from, func(choice int) world.Plan {
				p := clone(&s.Plan)
				p.Script.Steps[i] = simpler[from+choice]
				// Also drop the steps that refer to a missing one.
				return clone(&p)
			})
			if chosen < 0 {
				break
			}
			from += chosen
		}
	}
}

// closeGaps shortens the pauses between items, which makes runs cheaper and their traces shorter.
func (s *shrinker) closeGaps() {
	const pause = time.Second
	type gap struct{ end, excess time.Duration }

	list := func() (gaps []gap) {
		var previous time.Duration
		for _, it := range itemsOf(&s.Plan) {
			if *it.at-previous > 2*pause {
				gaps = append(gaps, gap{*it.at, *it.at - previous - pause})
			}
			previous = *it.at
		}
		slices.Reverse(gaps) // closing a gap moves only the later ones
		return gaps
	}

	reduce(s, list, func(gaps []gap) world.Plan {
		p := clone(&s.Plan)
		for _, g := range gaps {
			for _, it := range itemsOf(&p) {
				if *it.at >= g.end {
					*it.at -= g.excess
				}
			}
			p.Chaos = max(0, p.Chaos-g.excess)
		}
		return p
	})
}

// roundTimes makes the plan's times easier to read.
func (s *shrinker) roundTimes() {
	units := []time.Duration{10 * time.Millisecond, time.Millisecond, time.Microsecond}
	s.try(maxSmallEffort, len(units), func(i int) world.Plan { return rounded(&s.Plan, units[i]) })
}

// rounded returns the plan with its times rounded to a unit.
func rounded(p *world.Plan, unit time.Duration) world.Plan {
	r := clone(p)
	for _, it := range itemsOf(&r) {
		*it.at = it.at.Round(unit)
		if it.fault != nil {
			it.fault.Duration = it.fault.Duration.Round(unit)
			it.fault.Times = lists.Map(it.fault.Times, func(t time.Duration) time.Duration { return t.Round(unit) })
		}
	}

	r.Chaos = r.Chaos.Round(unit)
	return r
}

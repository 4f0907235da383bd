package shrink

import (
	"slices"
	"time"

	"sqsd/sim"
	"sqsd/wire"
)

// focusWidths are the times around a failure that are tried to be enough.
var focusWidths = []time.Duration{0, 100 * time.Millisecond, 300 * time.Millisecond, time.Second, 3 * time.Second}

// focus keeps only what happens near the operations that show the failure, or near the end, and what that needs: the creation of
// queues, and the receives that handles come from.
func (s *shrinker) focus() {
	items := itemsOf(&s.best)
	var centers []time.Duration
	for _, it := range items {
		if it.step != nil && slices.Contains(s.shown, it.step.Number) {
			centers = append(centers, it.at())
		}
	}
	if len(centers) == 0 && len(items) > 0 {
		centers = append(centers, items[len(items)-1].at())
	}
	kept := []func(e *sim.FaultEvent) bool{
		func(*sim.FaultEvent) bool { return false }, (*sim.FaultEvent).IsAdmin, func(*sim.FaultEvent) bool { return true },
	}
	s.try(3, len(kept)*len(focusWidths), func(i int) sim.Plan {
		width, keeps := focusWidths[i/len(kept)], kept[i%len(kept)]
		near := func(it item) bool {
			return slices.ContainsFunc(centers, func(c time.Duration) bool { return it.at() >= c-width && it.at() <= c+width })
		}
		needed := neededSteps(&s.best, near)
		p := keeping(&s.best, func(_ int, it item) bool {
			if it.fault != nil {
				return keeps(it.fault)
			}
			return needed[it.step.Number]
		})
		p.EndSoon(time.Second)
		return p
	})
}

// needed are the numbers of the wanted steps, of those that they refer to, and of the first and the last creation of their
// queues.
func neededSteps(p *sim.Plan, wanted func(it item) bool) map[int]bool {
	needed := map[int]bool{}
	creation := map[string]int{} // number of the first step
	for i := range p.Script.Steps {
		step := &p.Script.Steps[i]
		create, ok := step.Request.(*wire.CreateQueueRequest)
		if _, known := creation[step.Request.Resource().Key()]; ok && !known {
			creation[create.QueueName] = step.Number
			needed[step.Number] = true
		}
	}
	latest := map[string]bool{} // whether it is still to be found
	for i := len(p.Script.Steps) - 1; i >= 0; i-- {
		step := &p.Script.Steps[i]
		queue := step.Request.Resource().Key()
		if _, creates := step.Request.(*wire.CreateQueueRequest); creates && latest[queue] {
			needed[step.Number] = true
			delete(latest, queue)
		}
		if !needed[step.Number] && !wanted(item{step: step}) {
			continue
		}
		needed[step.Number] = true
		if _, creates := step.Request.(*wire.CreateQueueRequest); !creates {
			latest[queue] = true
		}
		for _, n := range step.References() {
			needed[n] = true
		}
	}
	return needed
}

// truncate leaves out as much of the end as possible.
func (s *shrinker) truncate() {
	parts := []int{1, 2, 4, 8, 12, 14} // sixteenths
	for {
		items := itemsOf(&s.best)
		i := s.try(1, len(parts), func(i int) sim.Plan {
			end := len(items) * parts[i] / 16
			truncated := keeping(&s.best, func(i int, _ item) bool { return i < end })
			truncated.EndSoon(time.Second)
			return truncated
		})
		if i < 0 || len(items) < len(parts) {
			return
		}
	}
}

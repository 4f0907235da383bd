package shrink

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"sqsd/sim/world"
	"sqsd/wire"
)

// cut removes what follows the violation. Its first candidate leaves the run unchanged until then, so that timing cannot hide the failure.
func (s *shrinker) cut() {
	if s.At == 0 || s.Plan.Scenario != "" {
		return
	}

	before := keeping(&s.Plan, func(_ int, it item) bool { return *it.at <= s.At })
	stopped := before
	stopped.StopAt = s.deadline(s.Plan.Chaos)
	isSmaller := len(itemsOf(&before)) < s.size()

	var candidates []world.Plan
	if isSmaller || (s.Plan.StopAt == 0 && s.End > stopped.StopAt) {
		candidates = append(candidates, stopped)
	} else { // the failure has already shown by then
		s.Plan.StopAt = stopped.StopAt
	}
	if s.Plan.StopAt == 0 && s.At+time.Second < s.Plan.Chaos {
		shorter := before
		shorter.Chaos = s.At + time.Second // this also moves the events that are spread over the phase
		candidates = append(candidates, shorter, before)
	}
	s.try(1, len(candidates), func(i int) world.Plan { return candidates[i] })
}

// deadline returns when a candidate with a chaos phase of some length should have failed. The later phases vary in length.
func (s *shrinker) deadline(chaos time.Duration) time.Duration {
	afterChaos := max(0, s.At-s.Plan.Chaos)
	return (min(s.At, chaos) + afterChaos*3/2 + 3*time.Second).Round(time.Second)
}

// complete lets the run continue to its end, with all final checks.
func (s *shrinker) complete() {
	if s.Plan.StopAt > 0 {
		p := s.Plan
		p.StopAt = 0
		s.try(1, 1, func(int) world.Plan { return p })
	}
}

// focus keeps only the steps just before the violation, and what they need.
func (s *shrinker) focus() {
	widths := []time.Duration{0, 300 * time.Millisecond, time.Second, 3 * time.Second}
	var smaller []world.Plan
	for _, width := range widths {
		needed := neededSteps(&s.Plan, func(it item) bool { return s.exposes(it) || *it.at > s.At-width })
		if len(needed) < len(s.Plan.Script.Steps) {
			smaller = append(smaller, keeping(&s.Plan, func(_ int, it item) bool { return it.fault != nil || needed[it.step.Number] }))
		}
	}

	s.try(s.effort, len(smaller), func(i int) world.Plan { return smaller[i] })
}

func (s *shrinker) exposes(it item) bool { return slices.Contains(s.Operations, it.step.Number) }

// grouping names the group with which an item is removed. Items of the group "" stay.
type grouping func(item) string

var (
	byResource  = ofSteps(func(s *world.Step) string { return s.Request.Resource().Key() })
	byClient    = ofSteps(func(s *world.Step) string { return strconv.Itoa(s.Client) })
	byAction    = ofSteps(func(s *world.Step) string { return s.Request.Action() })
	byStep      = ofSteps(func(s *world.Step) string { return strconv.Itoa(s.Number) })
	byFaultKind = ofFaults((*world.FaultEvent).Name)
	byFault     = ofFaults(func(e *world.FaultEvent) string { return fmt.Sprint(e.At, e.Name(), e.Node) })
)

func byWorkload(it item) string {
	switch {
	case it.fault != nil && it.fault.IsAdmin():
		return "admin commands"
	case it.fault != nil:
		return "faults"
	case it.step.Size > 0:
		return "load"
	case it.step.Request.Resource().Kind == wire.TopicKind:
		return "topics"
	}
	return "queues"
}

func ofSteps(group func(*world.Step) string) grouping {
	return func(it item) string {
		if it.step == nil {
			return ""
		}
		return group(it.step)
	}
}

func ofFaults(group func(*world.FaultEvent) string) grouping {
	return func(it item) string {
		if it.fault == nil {
			return ""
		}
		return group(it.fault)
	}
}

// sparing exempts the steps of a large plan that are probably needed, so that they do not keep their whole group.
func (s *shrinker) sparing(group grouping) grouping {
	if s.isSmall() {
		return group
	}

	needed := neededSteps(&s.Plan, s.exposes)
	return func(it item) string {
		if it.step != nil && needed[it.step.Number] {
			return ""
		}
		return group(it)
	}
}

// remove removes groups of items. It begins with the latest, because that leaves the earlier part of the run unchanged.
func (s *shrinker) remove(group grouping) {
	list := func() (names []string) {
		seen := map[string]bool{"": true}
		for _, it := range slices.Backward(itemsOf(&s.Plan)) {
			if name := group(it); !seen[name] {
				seen[name] = true
				names = append(names, name)
			}
		}
		return names
	}

	reduce(s, list, func(names []string) world.Plan {
		names = slices.Sorted(slices.Values(names))
		return keeping(&s.Plan, func(_ int, it item) bool {
			_, removed := slices.BinarySearch(names, group(it))
			return !removed
		})
	})
}

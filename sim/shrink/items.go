package shrink

import (
	"cmp"
	"slices"
	"time"

	"sqsd/sim/world"
	"sqsd/wire"
)

// item is a step or a fault.
type item struct {
	at    *time.Duration // the time of either
	step  *world.Step
	fault *world.FaultEvent
}

// itemsOf returns the steps and faults of a plan in order of time.
func itemsOf(p *world.Plan) []item {
	var list []item
	for i := range p.Script.Faults {
		list = append(list, item{at: &p.Script.Faults[i].At, fault: &p.Script.Faults[i]})
	}
	for i := range p.Script.Steps {
		list = append(list, item{at: &p.Script.Steps[i].At, step: &p.Script.Steps[i]})
	}
	slices.SortStableFunc(list, func(a, b item) int { return cmp.Compare(*a.at, *b.at) })
	return list
}

// keeping returns the plan with only the items that keep accepts. It also drops steps that refer to a dropped one.
func keeping(p *world.Plan, keep func(i int, it item) bool) world.Plan {
	kept := *p
	kept.Script = &world.Script{}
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

func clone(p *world.Plan) world.Plan { return keeping(p, func(int, item) bool { return true }) }

// neededSteps returns the numbers of the wanted steps, of those that they refer to, and of the first and the last creation of their
// queues.
func neededSteps(p *world.Plan, wanted func(it item) bool) map[int]bool {
	needed := map[int]bool{}
	created := map[string]bool{}
	for _, step := range p.Script.Steps {
		if create, ok := step.Request.(*wire.CreateQueueRequest); ok && !created[create.QueueName] {
			created[create.QueueName] = true
			needed[step.Number] = true
		}
	}

	latest := map[string]bool{} // whether the last creation is still to be found
	for i := len(p.Script.Steps) - 1; i >= 0; i-- {
		step := &p.Script.Steps[i]
		queue := step.Request.Resource().Key()
		if _, creates := step.Request.(*wire.CreateQueueRequest); creates && latest[queue] {
			needed[step.Number] = true
			delete(latest, queue)
		}

		if !needed[step.Number] && !wanted(item{at: &step.At, step: step}) {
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

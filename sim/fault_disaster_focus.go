package sim

import (
	"time"

	"sqsd/sim/internal/engine"
)

// disasterFocus is a kind of disaster that has too many preconditions for independent draws. Some runs arrange them all.
type disasterFocus int

const (
	anyDisaster   disasterFocus = iota
	needsImport                 // a shard loses all replicas after a backup
	atCutover                   // a shard loses its quorum while it and the new shard both have a queue
	missedCutover               // the survivor of a shard has missed the move of a queue
)

func (p *Plan) disasterFocus() disasterFocus {
	switch r := engine.NewRandom(p.Seed, "disaster focus"); {
	case p.cluster.placement.replicas > 0 && r.Chance(45):
		return needsImport
	case p.cluster.later > 0 && r.Chance(40):
		return atCutover
	case p.cluster.later > 0 && p.cluster.placement.replicas > 0: // the new shard needs other survivors
		return missedCutover
	}
	return anyDisaster
}

// prepareDisaster schedules the commands that must precede the first disaster, and returns its latest time.
func (f *faults) prepareDisaster(at time.Duration) time.Duration {
	plan := &f.world.plan
	switch focus := plan.disasterFocus(); focus {
	case needsImport:
		at = max(at, 7*time.Second)
		for _, before := range []time.Duration{3 * time.Second, time.Second} {
			f.injectAfter(at-before, FaultEvent{Kind: faultBackup, Node: oneOf(f.triggers.random, plan.nodes()...)})
		}
		f.waiting[onCopy], f.waiting[onCutover] = false, false
	case atCutover, missedCutover:
		f.injectAfter(2*time.Second, FaultEvent{Kind: faultAddShards, Node: 1, Count: plan.cluster.shards})
		at, f.waiting[onCopy], f.waiting[onCutover] = 12*time.Second, focus == missedCutover, focus == atCutover
		if focus == missedCutover { // its split often begins late
			at = plan.Chaos - 5*time.Second
		}
	}
	return at
}

// totalLossPercent is how often a disaster takes all replicas of a shard, if it can.
func (f *faults) totalLossPercent() int {
	return [...]int{anyDisaster: 55, needsImport: 90, atCutover: 25, missedCutover: 0}[f.world.plan.disasterFocus()]
}

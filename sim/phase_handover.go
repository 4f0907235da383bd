package sim

import (
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
)

// A leadership transfer to the wrong node costs only time, which other faults would excuse. These trials leave one right choice.

const (
	probeOneWilling  node.Probe = "trial: all voters but one are drained"
	probeStaysPrompt node.Probe = "trial: writes stay prompt without the former leader"
)

// drainAllButOne drains all voters of a shard but one follower, in some runs, and reports whether it has. The promise of a drain then
// requires the leader to find that follower.
func drainAllButOne(w *World, leader *process, voters []*process) bool {
	r := engine.NewRandom(w.plan.environment(), "handover")
	willing := oneOf(r, voters...)
	if !w.plan.trials || willing == leader || !r.Chance(25) {
		return false
	}
	w.probe(probeOneWilling)
	for _, p := range voters {
		if p != willing {
			p.setDrained(true)
		}
	}
	w.Until(w.Now()+2*w.plan.failover(), nil)
	return true
}

// checkStaysPrompt checks that a shard which has failed over does not stall again while its former leader is silent, as it would during a
// transfer to that node.
func (t *failoverTrial) checkStaysPrompt(former *process, shard int) {
	w := t.world
	if !w.plan.trials || w.plan.hasUnevenLinks() || w.plan.cluster.placement.replicas > 0 { // a repair may move the leader
		return
	}
	w.probe(probeStaysPrompt)
	limit := w.plan.handover() + w.plan.promptness()
	for end := w.Now() + 2*w.plan.electionRound(); w.Now() < end; w.Until(w.Now()+w.plan.cluster.tick, nil) {
		op := t.write(w.machine(w.seen.Leaders.Latest[shard]), nil)
		if !w.Until(w.Now()+limit, op.isCommitted) {
			engine.Violate(model.Live, "", "%v has failed over from node %d, but stalls again: operation %d takes over %v", model.Shard(shard),
				former.id, model.OperationID(op.ID), limit.Round(time.Millisecond))
		}
	}
}

package world

import (
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/timed"
)

// The trial of timed states has its own replicas and timeline: see package timed. It comes last, because a bug that the run itself exposes
// has a better failure page.

var timedWorkload = workload{stream: "timed states", draw: (*Plan).drawTimedEnds, end: timedPhase, probes: timedProbes()}

func (p *Plan) drawTimedEnds(r engine.Random) {
	if p.Profile.hasTrials() {
		p.timedEnds = r.Between(15, 35)
	}
}

func timedPhase(w *World) {
	if w.plan.timedEnds == 0 {
		return
	}
	trial := timed.Trial{Seed: w.plan.environment(), Ends: w.plan.timedEnds, LongDelays: w.plan.longDelay > 0, Trace: w.Trace, Probe: w.probe}
	if v := trial.Run(); v != nil {
		panic(engine.Stop{Violation: v})
	}
}

func timedProbes() rarities {
	const runs = 15
	probes := rarities{}
	for _, p := range timed.Probes() {
		probes[p] = rarity{Default: runs, Moves: runs, Placement: runs}
	}
	return probes
}

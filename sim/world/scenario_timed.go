package world

import (
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/timed"
)

// The timed scenario has its own replicas and timeline: see package timed.

var timedWorkload = workload{
	stream: "timed states", draw: (*Plan).drawTimedEnds, isolated: isolated{"timed", runTimedScenario}, probes: timedProbes(),
}

func (p *Plan) drawTimedEnds(r engine.Random) {
	if p.Profile.hasScenarios() {
		p.timedEnds = r.Between(15, 35)
	}
}

func runTimedScenario(w *World) {
	if w.plan.timedEnds == 0 {
		return
	}
	scenario := w.timedScenario()
	scenario.Ends = w.plan.timedEnds
	scenario.LongDelays = w.plan.longDelay > 0
	scenario.Run()
}

func timedProbes() rarities {
	const runs = 15
	probes := rarities{}
	for _, p := range timed.Probes() {
		probes[p] = rarity{Default: runs, Moves: runs, Placement: runs}
	}
	return probes
}

// timedScenario returns what all scenarios of package timed take from a run.
func (w *World) timedScenario() timed.Scenario {
	return timed.Scenario{Seed: w.plan.environment(), Trace: w.Trace, Log: w.scenarioLog(), Probe: w.probe}
}

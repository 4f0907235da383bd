package world

import (
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/timed"
)

// The timed scenario has its own replicas and timeline: see package timed. It comes last, because a bug that the run itself
// exposes has a better failure page.

var timedWorkload = workload{stream: "timed states", draw: (*Plan).drawTimedEnds, end: runTimedScenario, probes: timedProbes()}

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
	if v := scenario.Run(); v != nil {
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

// timedScenario returns what all scenarios of package timed take from a run.
func (w *World) timedScenario() timed.Scenario {
	return timed.Scenario{Seed: w.plan.environment(), Trace: w.Trace, Probe: w.probe}
}

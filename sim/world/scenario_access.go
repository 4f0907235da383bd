package world

import (
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/timed"
)

// In the access scenario, queue policies decide the requests of various callers: see package timed.

var accessWorkload = workload{
	stream: "access",
	draw: func(p *Plan, r engine.Random) {
		if p.Profile.hasScenarios() {
			p.accessRounds = r.Between(5, 15)
		}
	},
	isolated: isolated{"access", runAccessScenario},
	probes:   rarities{timed.ProbeAllowed: {Default: 2}, timed.ProbeDenied: {Default: 2}},
}

func runAccessScenario(w *World) {
	if w.plan.accessRounds > 0 {
		w.timedScenario().CheckAccess(w.plan.accessRounds)
	}
}

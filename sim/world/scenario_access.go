package world

import (
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/timed"
)

// In the trial of access, queue policies decide the requests of various callers: see package timed.

var accessWorkload = workload{
	stream: "access",
	draw: func(p *Plan, r engine.Random) {
		if p.Profile.hasTrials() {
			p.accessRounds = r.Between(5, 15)
		}
	},
	end:    accessPhase,
	probes: rarities{timed.ProbeAllowed: {Default: 2}, timed.ProbeDenied: {Default: 2}},
}

func accessPhase(w *World) {
	if w.plan.accessRounds > 0 {
		timed.Trial{Seed: w.plan.environment(), Trace: w.Trace, Probe: w.probe}.CheckAccess(w.plan.accessRounds)
	}
}

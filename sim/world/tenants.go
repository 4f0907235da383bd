package world

import (
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/timed"
)

// The clients of a run use fair queues amid faults, splits and upgrades. The trial of tenants adds one with slow jobs: see package timed.

var tenantWorkload = workload{end: tenantPhase, probes: rarities{timed.ProbeSlowTenant: {Default: 10}}}

func tenantPhase(w *World) {
	const trialPercent = 40
	if !w.plan.trials || !w.stream("tenants").Chance(trialPercent) {
		return
	}
	trial := timed.Trial{Seed: w.plan.environment(), Trace: w.Trace, Probe: w.probe}
	if v := trial.CheckTenants(); v != nil {
		panic(engine.Stop{Violation: v})
	}
}

package world

import (
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/timed"
)

// The clients of a run use fair queues amid faults, splits and upgrades. The tenant scenario adds one with slow jobs: see package
// timed.

var tenantWorkload = workload{end: runTenantScenario, probes: rarities{timed.ProbeSlowTenant: {Default: 10}}}

func runTenantScenario(w *World) {
	const scenarioPercent = 40
	if !w.plan.scenarios || !w.stream("tenants").Chance(scenarioPercent) {
		return
	}
	if v := w.timedScenario().CheckTenants(); v != nil {
		panic(engine.Stop{Violation: v})
	}
}

package world

import "sqsd/sim/internal/timed"

// The clients of a run use fair queues amid faults, splits and upgrades. The tenant scenario adds one with slow jobs: see package
// timed.

var tenantWorkload = workload{isolated: isolated{"tenants", runTenantScenario}, probes: rarities{timed.ProbeSlowTenant: {Default: 10}}}

func runTenantScenario(w *World) {
	const scenarioPercent = 40
	if w.plan.scenarios && w.stream("tenants").Chance(scenarioPercent) {
		w.timedScenario().CheckTenants()
	}
}

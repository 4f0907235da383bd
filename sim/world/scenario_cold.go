package world

import (
	"sqsd/node/replica"
	"sqsd/sim/internal/cold"
	"sqsd/sim/internal/engine"
)

// Some runs have cold reads throughout, which excuse no delay. Their queues are short, so some also end with the scenario of package cold.

var coldWorkload = workload{
	stream: "cold reads", draw: (*Plan).drawColdReads, isolated: isolated{"cold", runColdBacklogScenario},
	setUp:  func(w *World) { w.disks.ReadDeleted = func() { w.probe(probeDeletedWhileUnread) } },
	probes: rarities{probeColdBacklog: common, probeReadsHang: {Default: 60, Moves: 60}, probeDeletedWhileUnread: common},
}

const (
	probeColdBacklog        replica.Probe = "scenario: a cold backlog drains"
	probeReadsHang          replica.Probe = "scenario: a leader's reads hang"
	probeDeletedWhileUnread replica.Probe = "disk: a message is deleted before its background read"
)

func (p *Plan) drawColdReads(r engine.Random) {
	const coldPercent = 40
	if r.Chance(coldPercent) {
		p.disk.device = cold.FastVolume
	}
}

func runColdBacklogScenario(w *World) {
	const scenarioPercent = 40
	const manyShardsPercent = 5
	r := w.stream("cold backlog")
	if !w.plan.scenarios || w.plan.disk.device.Latency == 0 || !r.Chance(scenarioPercent) {
		return
	}

	scenario := cold.Plan{
		Seed: w.plan.environment(), Backlog: oneOf(r, cold.Backlogs...), Device: oneOf(r, cold.FastVolume, cold.SlowVolume, cold.SlowVolume),
		Hangs: r.Chance(25), Log: w.scenarioLog(),
	}
	if !scenario.Hangs && r.Chance(manyShardsPercent) { // it takes as long as several runs
		scenario.ManyShards = true
		scenario.Backlog = oneOf(r, cold.HeavyBacklogs...)
		scenario.Device = cold.SlowVolume
	}

	scenario.Run(w.Trace)
	if scenario.Hangs {
		w.probe(probeReadsHang)
	} else {
		w.probe(probeColdBacklog)
	}
}

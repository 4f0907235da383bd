package world

import (
	"slices"
	"time"

	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
)

// Fault model of data loss during an upgrade: a node's disk is corrupted, lost or rolled back while the binaries are replaced one by one.
// The node may detect that and rejoin with either binary, before or after the format upgrade. Random upgrades would usually end before a
// loss, so the plan schedules both. The run keeps its other faults, including downgrades.
//
// Blind spots: only a minority loses data, and every node has all shards.

var upgradeLossWorkload = workload{
	stream: "loss during an upgrade", draw: (*Plan).drawUpgradeLoss,
	probes: rarities{
		probeLossInUpgrade: {Default: 40, Moves: 40, Upgrade: 2}, probeRollbackInUpgrade: {Default: 500, Moves: 500, Upgrade: 30},
	},
}

const (
	probeLossInUpgrade     replica.Probe = "upgrade: corruption or disk loss beside an old binary"
	probeRollbackInUpgrade replica.Probe = "upgrade: disk rolled back beside an old binary"
)

func (p *Plan) drawUpgradeLoss(r engine.Random) {
	const lossPercent = 50
	const rollbackPercent = 25
	c := &p.cluster
	isPossible := len(c.old) > 0 && !p.faultFree && c.nodes >= 3 && c.spares == 0 && p.solo.until == 0 // see checkLoss
	isWanted := p.Profile == Upgrade || r.Chance(lossPercent)
	if !isPossible || !isWanted {
		return
	}

	p.core = nil
	c.moving = 0
	p.faults.weights[faultUpgrade.number()] = 0
	p.faults.weights[faultLogDamage.number()] = 0 // it would use up the minority that may lose data
	p.coinciding.set(formatUpgrade, false)

	from := r.Duration(2*time.Second, 5*time.Second)
	until := from + r.Duration(time.Second, 6*time.Second)
	p.Chaos = max(p.Chaos, until+time.Second)
	step := func(kind *faultKind, at time.Duration, id topology.NodeID) {
		e := FaultEvent{At: at, Kind: kind, Node: id, Duration: r.Spread(500 * time.Millisecond)}
		switch kind {
		case faultCorrupt:
			drawCorruption(r, &e)
		case faultRollback:
			e.Age = r.Spread(time.Second)
		}
		p.extraSteps = append(p.extraSteps, e)
	}

	if r.Chance(rollbackPercent) { // it comes first, because it waits until the peers can detect it
		step(faultRollback, from-time.Second, oneOf(r, p.nodes()...))
	}
	for range 2 { // a loss is skipped before all nodes have met, and beyond a minority
		step(oneOf(r, faultCorrupt, faultDiskLoss), r.Duration(from, until), oneOf(r, p.nodes()...))
	}

	last := oneOf(r, c.old...)
	for _, id := range c.old {
		if id != last {
			step(faultUpgrade, r.Duration(from-time.Second, until), id)
		}
	}
	step(faultUpgrade, until, last)
}

// probeBesideOld counts a probe if a node of the cluster has an old binary.
func (w *World) probeBesideOld(name replica.Probe) {
	if slices.ContainsFunc(w.cluster(), (*process).isOld) {
		w.probe(name)
	}
}

package world

import (
	"errors"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
)

// Fault model of upgrades: some or all nodes start with the binary of the previous release, which supports only its own format, and are
// restarted with the newest binary or the old one. Sometimes a node is downgraded just as the last one is upgraded, so the format may be
// upgraded without it. Before a format upgrade every binary must run. After it the old binary must reject the data, at startup or when it
// reaches the upgrade entry, and the newest binary must find all data intact. At the end all nodes run the newest binary, and all shards
// must be upgraded.
//
// Blind spots: a learner has an old binary only after a rejoin.

func (p *process) isOld() bool { return p.settings.format < codec.NewestFormat }

var faultUpgrade = &faultKind{
	name: "upgrade", about: "the node restarts with a newer binary",
	fields: []string{"for", "back"}, ownDraw: true, disconnects: true,
	draw: func(f *faults, e *FaultEvent) {
		others := f.aimAt(e, func(p *process) bool { return p.isOld() })
		const downgradePercent = 30
		if others == 0 && f.random.Chance(downgradePercent) {
			if back := oneOf(f.random, f.world.cluster()...); back.id != e.Node {
				e.Side = []topology.NodeID{back.id}
			}
		}
	},
	inject: func(f *faults, e FaultEvent) {
		f.startWith(codec.NewestFormat, e)
		f.world.After(e.Duration, func() {
			for _, id := range e.Side {
				if !f.stopped {
					f.replaceBinary(f.world.machine(id), codec.ServedFormat, e.Duration)
				}
			}
		})
	},
}

var faultDowngrade = &faultKind{
	name: "downgrade", about: "the node restarts with an older binary",
	fields: []string{"for"}, ownDraw: true, disconnects: true,
	draw:   func(f *faults, e *FaultEvent) { f.aimAt(e, func(p *process) bool { return !p.isOld() }) },
	inject: func(f *faults, e FaultEvent) { f.startWith(codec.ServedFormat, e) },
}

// aimAt draws a victim among the nodes that match fits, if any, and returns how many others match.
func (f *faults) aimAt(e *FaultEvent, fits func(*process) bool) (others int) {
	list := lists.Filter(f.world.cluster(), fits)
	if len(list) == 0 {
		return 0
	}
	e.Node = oneOf(f.random, list...).id
	return len(list) - 1
}

// startWith replaces the victim's binary.
func (f *faults) startWith(format codec.Format, e FaultEvent) {
	p := f.victim(e)
	if p.inCluster() && (p.alive || p.settings.format != format) {
		f.happens(e)
	}
	f.replaceBinary(p, format, e.Duration)
}

// replaceBinary restarts a node with the binary of a format. One that is down starts with it later.
func (f *faults) replaceBinary(p *process, format codec.Format, down time.Duration) {
	if !p.inCluster() {
		return
	}
	p.settings.format = format
	if p.alive {
		p.crashFor(down, "binary replaced")
	}
}

func (p *Plan) drawUpgrade(r engine.Random) {
	const (
		defaultLimitsPercent = 30
		mixedPercent         = 30
		oldNodePercent       = 50
	)

	isWanted := p.Profile == Upgrade || r.Chance(p.byDensity(40, 60))
	if p.faultFree || p.Profile == Corruption || !isWanted {
		return
	}

	if r.Chance(defaultLimitsPercent) {
		p.cluster.limits = queue.DefaultLimits() // log entries of newer formats omit the default limits
	}

	some := p.Profile != Upgrade && r.Chance(mixedPercent)
	p.cluster.old = lists.Filter(p.nodes(), func(topology.NodeID) bool { return !some || r.Chance(oldNodePercent) })

	p.faults.dropRare() // drawUpgradeLoss schedules data loss instead
	others := p.faults.totalWeight()
	p.faults.weights[faultUpgrade.number()] = 2 + others
	p.faults.weights[faultDowngrade.number()] = oneOf(r, 0, 1, 1+others/4)
}

// upgradeAfter restarts a node with the newest binary after the old one has rejected its data.
func (p *process) upgradeAfter(err error) {
	if !p.isOld() {
		engine.Violate(model.NoSilentCorruption, "", "node %d rejected its data although it runs the newest binary: %v", p.id, err)
	}
	if errors.Is(err, errStart) {
		p.world.probe(probeOldBinaryFails)
	} else {
		p.world.probe(probeOldBinaryStops)
	}

	p.crashFor(10*time.Millisecond, err.Error())
	p.settings.format = codec.NewestFormat
}

// allNewest replaces the remaining old binaries. A fault-free run does so by a rolling upgrade.
func (f *faults) allNewest() {
	for _, p := range f.world.processes {
		if p.isOld() && !f.world.plan.faultFree {
			p.crash("binary replaced")
			p.settings.format = codec.NewestFormat
		}
	}
}

// finishUpgrade restarts the old nodes of a fault-free run one by one.
func (o *operator) finishUpgrade() {
	for _, p := range o.world.cluster() {
		if p.isOld() {
			o.restart(p)
			o.awaitIdle()
		}
	}
}

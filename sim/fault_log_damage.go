package sim

import (
	"slices"

	"sqsd/node/disk"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/simdisk"
)

// Fault model of log damage (G15): a node crashes, and a file of its segment log is truncated, emptied, deleted, has a bit flipped or is
// replaced by an older version. Other nodes may be down or cut off. Unless the damage is harmless, the node must rejoin.
//
// The fault is skipped while a shard cannot do without the node, as with two voters or during the repair of another node.

var faultLogDamage = &faultKind{
	name: "log damage", about: "the node crashes, and a file of its log is damaged",
	fields: []string{"file", "for"}, ownDraw: true, betweenNodes: true, disconnects: true,
	draw: func(f *faults, e *FaultEvent) { e.damage = simdisk.Damage(f.random.IntN(int(simdisk.Damages))) },
	inject: func(f *faults, e FaultEvent) {
		w, p := f.world, f.victim(e)
		if !p.inCluster() || !w.operator.isIdle() || !w.operator.isRedundant() || !f.lose(p, disk.ErrCorrupt) {
			return
		}
		f.happens(e)
		p.crash("log damaged")
		f.restart(p, e.Duration)
		if p.disk.DamageLog(e.damage); p.disk.LogError() == nil {
			p.loss = nil
			return
		}
		p.noteLoss()
		old := p.marker.Node
		isMember := func(group int) bool { return w.seen.Members.Of[group].IsMember(old) }
		w.operator.await(func() bool { return p.loss.rejoined && !slices.ContainsFunc(w.groups(), isMember) }, w.operator.job(p.id))
	},
}

// drawLogDamage adds the fault to a quarter of the runs that have random faults. A node that rejoins changes the quorum and replaces its
// former self only at the same address, so these runs have no core and no moves.
func (p *Plan) drawLogDamage(r engine.Random) {
	others := 0
	for _, weight := range p.faults.weights {
		others += weight
	}
	if p.faultFree || others == 0 || p.cluster.nodes < 3 || p.Profile == Lite || p.Profile == Recovery || !r.Chance(25) {
		return
	}
	p.faults.weights[faultLogDamage.number()] = 1 + others/4
	p.core, p.cluster.moving = nil, 0
}

package sim

import (
	"slices"
	"time"
)

// Fault model of a relocation: all nodes stop, and restart at new addresses, so that every stored address is wrong. Their --peers and
// --join have the new ones. In a run with data loss this waits until the cluster has healed, because a node that rejoins replaces its
// former self only at the same address.

var faultMoveAll = &faultKind{
	name: "move all", about: "all nodes restart at new addresses, with updated settings",
	everyone: true, secondary: true, betweenNodes: true, disconnects: true,
	inject: func(f *faults, e FaultEvent) {
		w := f.world
		move := func() {
			f.happens(e)
			w.moveAll()
		}
		if w.plan.cluster.moving == 0 || slices.ContainsFunc(w.cluster(), func(p *process) bool { return !p.admitted }) {
			f.afterHealing = append(f.afterHealing, move)
			return
		}
		move()
	},
}

// moveAll restarts all nodes at new addresses. The --peers of a bootstrap member has only other bootstrap members, so a node that has
// joined must find them through its --join.
func (w *World) moveAll() {
	all := w.cluster()
	for _, p := range all {
		p.crash("moves with all others")
		p.moves++
		w.faults.restart(p, w.random.placement.Duration(0, time.Second))
	}
	for _, p := range all {
		for _, q := range all {
			if p.toldAddresses[q.id-1] != "" || p != q && w.plan.joins(p.id) {
				p.toldAddresses[q.id-1] = q.address()
			}
		}
	}
}

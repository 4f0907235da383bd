package sim

import (
	"time"

	"sqsd/node"
)

// Fault model of refused connections: when a process ends, its connections break and new ones are refused. Peers report this to
// their replicas: most at once, some late, when the node may be back, and some never. Occasionally they name the wrong node, as if
// a proxy had restarted.

func (w *World) reportEnd(ended *process) {
	r := w.random.refusals
	for _, p := range w.processes {
		if p == ended || !p.alive || len(p.sessions) == 0 || p.sessions[ended.id-1].open != ended.boot || r.chance(10) {
			continue
		}
		late, gone := r.duration(25*time.Millisecond, 75*time.Millisecond), ended.id
		if r.chance(20) {
			late = r.spread(time.Second)
		}
		if r.chance(10) {
			gone = oneOf(r, w.cluster()...).id
		}
		boot := p.boot
		w.faults.at(w.now+late, func() {
			if p.alive && p.boot == boot && p.id != gone && !w.network.links[p.id-1][gone-1].blocked {
				p.reportGone(gone)
			}
		})
	}
}

func (p *process) reportGone(gone node.NodeID) {
	p.printf("connection refused by node %d", gone)
	for g := range p.members {
		p.event(g, func() { p.members[g].replica.PeerExited(gone) })
	}
}

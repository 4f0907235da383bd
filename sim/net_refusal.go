package sim

import (
	"time"
)

// Fault model of refused connections: when a process ends, its connections break and new ones are refused. Peers report this to
// their replicas: most at once, some late, when the node may be back, and some never. Occasionally they name the wrong node, as if
// a proxy had restarted.

func (w *World) reportEnd(ended *process) {
	r := w.random.refusals
	for _, p := range w.processes {
		if !p.open {
			continue
		}
		gone, machine := p.transport.broken(ended), ended
		if gone == 0 || r.Chance(10) {
			continue
		}
		late := r.Duration(25*time.Millisecond, 75*time.Millisecond)
		if !w.plan.faultFree && r.Chance(20) {
			late = r.Spread(time.Second)
		}
		if !w.plan.faultFree && r.Chance(10) {
			machine = oneOf(r, w.cluster()...)
			gone = machine.marker.Node
		}
		p.after(late, func() {
			if p != machine && gone != 0 && !w.network.link(p.id, machine.id).Blocked {
				p.printf("connection refused by node %d", machine.id)
				if machine.open {
					w.causes.note(p, machine, "a refused connection")
				}
				p.daemon.Host.PeerDown(gone)
			}
		})
	}
}

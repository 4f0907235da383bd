package sim

import (
	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// checkQuiescence checks that no shard quiesces while a voter lacks a part of its log, because nothing would replicate it.
func checkQuiescence(w *World) {
	w.on.Probed.Subscribe(func(e event.Probe) {
		if e.Name == node.ProbeQuiesced {
			checkCaughtUp(w, w.machine(e.Machine), int(e.Shard))
		}
	})
}

func checkCaughtUp(w *World, leader *process, shard int) {
	s := leader.status(shard)
	for _, id := range s.Members.Voters {
		p := w.byNode(id)
		if !p.open || p.marker.Node != id || p.disk.IsCorrupt() || p.hasLostData() || p.sawDeviceError || p.failure != nil {
			continue
		}
		if has := p.status(shard).Last; has < s.Last {
			engine.Violate(model.Live, "", "%v is asleep, but the log of node %d ends at %d and the leader's at %d", model.Shard(shard), id, has,
				s.Last)
		}
	}
}

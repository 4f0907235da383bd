package sim

import (
	"sqsd/model"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

const inspections = 6

// scheduleInspection compares replicas with their stores and with each other now and then. At the end nearly nothing is left that could
// differ.
func scheduleInspection(w *World) {
	wait := w.random.inspections.Spread(w.plan.Chaos / inspections)
	if w.Now()+wait >= w.plan.Chaos {
		return
	}
	w.After(wait, func() {
		compareHealthy(w)
		scheduleInspection(w)
	})
}

// inspectSteps adds inspections while a queue is between two steps of a bulk change, which is too brief for the periodic ones.
func inspectSteps(w *World) {
	left := inspections
	w.on.Probed.Subscribe(func(e event.Probe) {
		if e.Name == queue.ProbeStepEnded && left > 0 && w.plan.trials {
			left--
			w.After(0, func() { compareStates(w, w.sound(), int(e.Shard)) })
		}
	})
}

// compareHealthy compares the replicas of all nodes that are up and whose disks are sound.
func compareHealthy(w *World) {
	sound := w.sound()
	for _, g := range w.groups() {
		compareStates(w, sound, g)
	}
}

// compareStates notes the first difference between replicas at the same entry, or between memory and disk of one. The run
// continues, because what clients lose by it says more.
func compareStates(w *World, nodes []*process, shard int) {
	type state struct {
		of   node.NodeID
		hash uint64
	}
	states := map[uint64]state{} // by entry
	for _, p := range nodes {
		if p.member(shard) == nil || w.faults.divergence.excuses(p, shard) {
			continue
		}
		replica := p.member(shard).replica
		if err := replica.Check(); err != nil {
			w.findings.Differ(model.NoSilentCorruption, "", "the in-memory and on-disk state of node %d, %v, differ: %v",
				p.id, model.Shard(shard), err)
		}
		hash, err := replica.StateHash()
		if err != nil {
			engine.Violate(model.NoSilentCorruption, "", "node %d, %v: %v", p.id, model.Shard(shard), err)
		}
		index := replica.Status().Applied
		first, known := states[index]
		if !known {
			states[index] = state{p.id, hash}
		} else if hash != first.hash {
			w.findings.Differ(model.NoSilentCorruption, "", "the states of nodes %d and %d differ in %v at entry %d", first.of, p.id,
				model.Shard(shard), index)
		}
	}
}

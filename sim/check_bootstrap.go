package sim

import (
	"slices"

	"sqsd/model"
	"sqsd/node/cluster"
	"sqsd/sim/internal/engine"
)

// bootstraps checks the cluster IDs that nodes write to their data directories. All nodes of a run belong to one cluster. Rebuilt machines
// may begin another one only if they can reach no node of the first and their --join names none, and it must have another ID.
type bootstraps struct {
	world         *World
	first, second cluster.ID
}

// noteID is called when a bootstrap member stores its cluster's final ID.
func (b *bootstraps) noteID(p *process, id cluster.ID) {
	w := b.world
	if b.first == (cluster.ID{}) {
		b.first = id
	}
	isKnown := func(q *process) bool {
		return q.marker.Cluster == b.first && !q.hasLostData() && (w.network.connects(p, q) || p.toldAddresses[q.id-1] == q.address())
	}
	switch {
	case !p.rebuilt:
		if id != b.first {
			engine.Violate(model.Durable, "", "node %d bootstrapped cluster %v, but the other nodes bootstrapped %v", p.id, id, b.first)
		}
	case slices.ContainsFunc(w.cluster(), isKnown):
		engine.Violate(model.Durable, "", "node %d was rebuilt and bootstrapped a second cluster, although it could find the first", p.id)
	case id == b.first:
		engine.Violate(model.NoSilentCorruption, "", "node %d bootstrapped a second cluster with the ID of the first, %v", p.id, id)
	default:
		b.second = id
	}
}

// awaitSecond waits until rebuilt machines that are cut off begin a cluster. They cannot tell their situation from a first installation,
// which must not need an operator.
func (b *bootstraps) awaitSecond() {
	if w := b.world; !w.Until(w.Now()+longSilence+recoveryTime, func() bool { return b.second != cluster.ID{} }) {
		engine.Violate(model.Live, "", "bootstrap members on empty disks did not bootstrap, although no cluster responded")
	}
	b.second = cluster.ID{}
}

package sim

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
)

// catchingUp is the time within which a node that was down has caught up. Snapshots take long if queues are full and chunks
// small.
const catchingUp = 4 * recoveryTime

// convergePhase waits until all replicas of a shard have applied the same entries and compares their states.
func convergePhase(w *World) {
	w.phase("converge")
	for _, g := range w.groups() {
		var nodes []*process
		same := func() bool {
			nodes = w.having(g) // the controller may still be balancing disks
			first := nodes[0].status(g).Applied
			for _, p := range nodes {
				if p.status(g).Applied != first {
					return false
				}
			}
			return true
		}
		if !w.Until(w.Now()+catchingUp, same) {
			for _, p := range nodes {
				w.Trace.Printf(uint64(p.id), "shard %d has applied %d", g, p.status(g).Applied)
			}
			engine.Violate(model.Live, "", "the replicas of %v did not converge within %v", model.Shard(g), catchingUp)
		}
		awaitUpgrade(w, g)
		compareMembers(w, nodes, g)
		checkForgotten(w, g)
		compareStates(w, nodes, g)
	}
	w.Until(w.Now()+time.Millisecond, nil)
}

// checkForgotten waits until nodes without a replica of a shard have nothing of it any more, so that their disks have room for others.
func checkForgotten(w *World, shard int) {
	has := func(p *process) bool {
		return !w.seen.Members.Of[shard].IsMember(p.marker.Node) && p.status(shard).Applied > 0
	}
	if !w.Until(w.Now()+recoveryTime, func() bool { return !slices.ContainsFunc(w.cluster(), has) }) {
		engine.Violate(model.Live, "", "a node that was removed from %v still holds its data after %v", model.Shard(shard), recoveryTime)
	}
}

// compareMembers checks that all members of a shard know its voters.
func compareMembers(w *World, nodes []*process, shard int) {
	voters := w.seen.Members.Of[shard].Voters
	for _, p := range nodes {
		if m := p.status(shard).Members; !slices.Equal(m.Voters, voters) {
			engine.Violate(model.Durable, "", "node %d has voters %v and learners %v for %v, want %v", p.id, m.Voters,
				m.Learners, model.Shard(shard), voters)
		}
	}
}

// awaitUpgrade waits until a shard is upgraded.
func awaitUpgrade(w *World, shard int) {
	all := func() bool {
		return !slices.ContainsFunc(w.having(shard), func(p *process) bool { return p.status(shard).Format < node.NewestFormat })
	}
	if !w.Until(w.Now()+recoveryTime, all) {
		engine.Violate(model.Live, "", "%v was not upgraded to format %d within %v, although all nodes support it",
			model.Shard(shard), node.NewestFormat, recoveryTime)
	}
}

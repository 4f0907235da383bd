package sim

import (
	"fmt"
	"slices"

	"sqsd/node"
	"sqsd/node/identity"
	"sqsd/sim/internal/engine"
)

// A node whose own data fills its disk must rejoin once the cluster's data has shrunk ("Full disks" in docs/operations.md). Random faults
// end too soon for that, so some runs fill a disk permanently before their queues are drained.

const probeRejoinedForSpace node.Probe = "trial: node with a full disk rejoined"

// fillDisk fills the disk of a machine that holds messages, in some runs. It returns that machine, or nil.
func fillDisk(w *World) *process {
	r := engine.NewRandom(w.plan.environment(), "full disk")
	p := oneOf(r, w.cluster()...)
	if !w.plan.trials || !r.Chance(15) || w.plan.cluster.moving > 0 || !w.operator.isRedundant() || p.quarantined || p.messages() == 0 {
		return nil
	}
	p.outgrown = true
	w.injectTrial(FaultEvent{Kind: faultLowSpace, Node: p.id, Full: true, Duration: longest})
	return p
}

// awaitRejoin waits until the machine has rejoined. It frees the disk instead if a rejoin is not certain to help.
func awaitRejoin(w *World, p *process) {
	holdsMessages := func(q *process) bool { return q != p && q.messages() > 0 }
	w.operator.awaitEnd(func() string {
		switch {
		case !p.outgrown:
			w.probe(probeRejoinedForSpace)
		case p.open && !p.marker.Leaving && (p.messages() == 0 || slices.ContainsFunc(w.cluster(), holdsMessages)):
			p.outgrown, p.disk.LowUntil = false, w.Now()
			p.crash("disk space freed") // it may be about to leave, or take no snapshot for minutes
			p.start()
		default:
			return fmt.Sprintf("node %d has a full disk and has not rejoined, although the cluster holds no messages", p.id)
		}
		return ""
	})
	w.operator.finish()
	w.balancer.awaitReady()
}

// messages returns the number of messages in the shards in which a machine votes.
func (p *process) messages() (n int) {
	for shard, m := range p.members {
		if p.open && p.world.seen.Members.Of[shard].IsVoter(p.marker.Node) {
			sum, _ := m.replica.Total()
			n += sum.Visible + sum.InFlight + sum.Delayed
		}
	}
	return n
}

// awaitQuarantinesReviewed waits until each node has deleted its quarantined data, or has decided to keep it. Only a recovery or a lost
// disk is a reason to keep it.
func awaitQuarantinesReviewed(w *World) {
	w.operator.awaitEnd(func() string {
		for _, p := range w.cluster() {
			mayKeep := w.disaster.strikes > 0 || p.rebuilt || p.loss != nil && p.loss.expected == identity.ErrDataLost
			if p.quarantined && !(p.marker.KeepQuarantine && mayKeep) {
				return fmt.Sprintf("node %d has not deleted its quarantined data", p.id)
			}
		}
		return ""
	})
}

package world

import (
	"fmt"
	"slices"

	"sqsd/node/replica"
)

// A node must rejoin if its state is corrupt, or if its own data fills its disk and the cluster's data has shrunk ("Full disks" in
// docs/reference/capacity-rules.md). Random faults rarely get that far, so some runs cause either just before their queues are drained.

var rejoinWorkload = workload{
	draining: forceRejoin,
	probes:   rarities{probeRejoinedForSpace: {Default: 60, Placement: 30}, probeRejoinedCorrupt: {Default: 60}},
}

const (
	probeRejoinedForSpace replica.Probe = "scenario: node with a full disk rejoined"
	probeRejoinedCorrupt  replica.Probe = "scenario: node with a corrupt state rejoined"
)

// forceRejoin gives a machine a reason to rejoin, in some runs. It waits for the rejoin once the queues are drained.
func forceRejoin(w *World) {
	const scenarioPercent = 25
	const fullDiskPercent = 60
	r := w.stream("full disk")
	switch p := oneOf(r, w.cluster()...); {
	case !w.plan.scenarios || !r.Chance(scenarioPercent) || w.plan.cluster.moving > 0 || !w.operator.isRedundant() || p.quarantine != nil:
	case r.Chance(fullDiskPercent) && p.messages() > 0:
		w.outgrown = p
		w.deletion.of = p
		w.injectUnscripted(FaultEvent{Kind: faultLowSpace, Node: p.id, Full: true, Duration: longest})
		w.on.drained.Subscribe(func(struct{}) { awaitSpace(w, p) })
	case p.loss == nil && w.disaster.strikes == 0 && p.open && p.corruptState():
		w.on.drained.Subscribe(func(struct{}) {
			awaitRejoined(w)
			w.probe(probeRejoinedCorrupt)
		})
	}
}

func awaitRejoined(w *World) {
	w.operator.awaitPlacement()
	w.balancer.awaitReady()
}

// awaitSpace waits until a machine with a full disk has rejoined. It frees the disk instead if a rejoin is not certain to help.
func awaitSpace(w *World, p *process) {
	holdsMessages := func(q *process) bool { return q != p && q.messages() > 0 }
	w.operator.awaitEnd(func() string {
		switch {
		case w.outgrown == nil:
			w.probe(probeRejoinedForSpace)
		case p.open && !p.metadata.Leaving && (p.messages() == 0 || slices.ContainsFunc(w.cluster(), holdsMessages)):
			w.outgrown = nil
			w.deletion.of = nil
			p.disk.LowUntil = w.Now()
			p.reportSpace()
		default:
			return fmt.Sprintf("node %d has a full disk and has not rejoined, although the cluster holds no messages", p.id)
		}
		return ""
	})
	awaitRejoined(w)
}

// messages returns the number of messages in the shards in which a machine votes.
func (p *process) messages() (n int) {
	for shard, m := range p.members {
		if p.open && p.world.seen.Members.Of[shard].IsVoter(p.metadata.Node) {
			sum, _ := m.replica.Total()
			n += sum.Visible + sum.InFlight + sum.Delayed
		}
	}
	return n
}

package world

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/daemon"
	"sqsd/node/identity"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
	"sqsd/sim/internal/engine"
)

// Fault model of rebuilt machines: a machine that has left the cluster returns with an empty disk and its old settings. Once the other
// faults have ended, this can happen to all bootstrap members of a grown cluster at once. Their --join names the other nodes, which may be
// paused, or down for less than the manual's limit; or it is empty, and another node's settings name one of them. One may crash meanwhile.
//
// They may first start while they are partitioned from the cluster. Without --join they then begin a second cluster, and are rebuilt again
// as soon as it has an ID, because the checks know only one cluster.
//
// Blind spots: no --join address is a load balancer, and no node derives its cluster ID as release 0.3.0 does.

var bootstrapWorkload = workload{
	setUp: func(w *World) { w.bootstraps = &bootstraps{world: w, rebuilt: map[*process]bool{}} },
	check: func(w *World) { w.faults.injectAfterHealing() },
}

var faultRebuild = &faultKind{
	name: "rebuild", about: "after the other faults, all bootstrap members leave, and return with empty disks and their old settings",
	everyone: true, secondary: true, betweenNodes: true,
	inject: func(f *faults, e FaultEvent) {
		f.afterHealing = append(f.afterHealing, func() { f.rebuildBootstrapMembers(e) })
	},
}

// A bootstrap must wait out a downtime of the existing nodes that is a little shorter than docs/reference/cluster-rules.md states, and any
// silence.
const briefOutage, longSilence = 2 * time.Second, 25 * time.Second

// machineSteps draws the faults that rebuild or move machines, or replace a replica.
func (p *Plan) machineSteps() (steps []FaultEvent) {
	r := engine.NewRandom(p.environment(), "machines")
	canMove := p.cluster.moving > 0 && p.cluster.spares > 0
	if (canMove && r.Chance(60)) || (p.Profile == Recovery && r.Chance(25)) {
		steps = append(steps, FaultEvent{At: p.drawActiveTime(r), Kind: faultMoveAll})
	}

	if !p.faultFree && p.cluster.spares >= max(1, p.cluster.placement.replicas) && r.Chance(30) {
		steps = append(steps, FaultEvent{At: time.Second, Kind: faultRebuild})
	} else if p.faults.weights[faultWipe.number()] > 0 { // random wipes usually come before any node has joined
		spare := topology.NodeID(p.cluster.nodes + 1)
		steps = append(steps, FaultEvent{At: time.Second, Kind: faultJoin, Node: spare},
			FaultEvent{At: p.Chaos - time.Second, Kind: faultWipe, Node: spare})
	}

	if p.faults.weights[faultDiverge.number()] > 0 && r.Chance(30) { // in the first burst, a cluster can rarely spare a replica
		steps = append(steps, FaultEvent{At: p.Chaos - time.Second, Kind: faultDiverge, Node: oneOf(r, p.nodes()...)})
	}
	return steps
}

// rebuild empties the disk of a machine, and leaves it down. The node keeps its settings.
func (p *process) rebuild() {
	p.crash("rebuilt")
	p.restore(emptyDisk())
	p.wiped()
	p.world.bootstraps.rebuilt[p] = true
	if !p.world.plan.joins(p.id) {
		p.loss = &dataLoss{expected: identity.ErrDataLost, mustBeNoticed: true, abandoned: true}
	}
}

// search returns the node's limits for finding an existing cluster. A run's first bootstrap does not wait, to leave its time to the faults.
func (p *process) search() daemon.Search {
	if !p.world.bootstraps.rebuilt[p] {
		return daemon.Search{}
	}
	return daemon.DefaultSearch()
}

func (f *faults) rebuildBootstrapMembers(e FaultEvent) {
	const partitionPercent, crashPercent = 30, 40
	w := f.world
	r := w.stream("rebuild")
	members := w.processes[:w.plan.cluster.nodes]
	others := outgrowBootstrapMembers(w)
	if others == nil {
		return
	}

	f.happens(e)
	hasMoved := func(p *process) bool { return p.moves > 0 } // so that --peers is not the original one
	withJoin := r.Chance(60) || slices.ContainsFunc(members, hasMoved) || !slices.ContainsFunc(others, func(q *process) bool {
		return slices.ContainsFunc(members, func(p *process) bool { return q.toldAddresses[p.id-1] == p.address() && isNear(p, q) })
	})

	start := func() {
		for _, p := range members {
			p.rebuild()
			p.retired = false
		}
		for _, p := range members {
			p.learnAddresses()
			if !withJoin {
				clear(p.toldAddresses[len(members):])
			}
			p.start()
		}
	}

	if r.Chance(partitionPercent) {
		w.network.partition(func(from, to int) bool { return from < len(members) != (to < len(members)) })
		start()
		if withJoin {
			w.Until(w.Now()+longSilence, nil)
		} else {
			w.bootstraps.awaitSecond()
		}
		w.network.heal(func(int) bool { return true })
	}

	start()
	if withJoin {
		f.interrupt(others, r)
	}

	if p := oneOf(r, members...); r.Chance(crashPercent) {
		w.Until(w.Now()+r.Spread(300*time.Millisecond), nil)
		p.crashFor(r.Spread(time.Second), "during its bootstrap")
	}

	w.operator.awaitEnd(func() string {
		if p := lists.Find(members, func(p *process) bool { return !p.loss.rejoined || !p.open || p.quarantine != nil }); p != nil {
			return fmt.Sprintf("node %d has not rejoined with a clean directory since it was rebuilt", p.id)
		}
		return ""
	})
}

// isNear reports whether a probe between two machines arrives while a bootstrap member listens.
func isNear(p, q *process) bool {
	return p.world.network.link(q.id, p.id).Latency < 50*time.Millisecond
}

// outgrowBootstrapMembers adds spare machines to the cluster, and removes all others. It returns the remaining ones, or nil if they would
// be too few.
func outgrowBootstrapMembers(w *World) []*process {
	c := &w.plan.cluster
	o := w.operator
	spares := slices.DeleteFunc(slices.Clone(w.processes[c.nodes:]), func(p *process) bool { return p.retired })
	needed := max(1, c.placement.replicas)
	if len(spares) < needed {
		return nil
	}

	for _, p := range spares[:needed] {
		if !p.joined {
			o.join(p)
			o.awaitIdle()
		}
	}

	for _, p := range w.processes[:c.nodes] {
		if p.inCluster() {
			o.remove(p.id, 0)
			o.awaitIdle()
		}
	}
	return w.cluster()
}

// interrupt restarts or pauses all of some nodes, or does nothing.
func (f *faults) interrupt(nodes []*process, r engine.Random) {
	kind := oneOf(r, nil, faultCrash, faultPause)
	for _, p := range nodes {
		switch kind {
		case faultCrash:
			p.crashFor(r.Duration(briefOutage/2, briefOutage), "while others are rebuilt")
		case faultPause:
			p.pause(r.Duration(briefOutage, longSilence))
		}
	}
}

// injectAfterHealing injects the faults that have waited for a healed cluster, and lets it settle after each.
func (f *faults) injectAfterHealing() {
	f.addressesFixed = len(f.afterHealing) > 0
	for _, inject := range f.afterHealing {
		inject()
		f.healedAt = f.world.Now()
		f.world.operator.finish() // a new node is not ready until all replicas are copied
		f.world.balancer.awaitReady()
	}
}

// bootstraps checks the cluster IDs that nodes write to their data directories. All nodes of a run belong to one cluster. Rebuilt machines
// may begin another one only if they can reach no node of the first and their --join names none, and it must have another ID.
type bootstraps struct {
	world         *World
	first, second cluster.ID
	rebuilt       map[*process]bool
}

// noteID is called when a bootstrap member stores its cluster's final ID.
func (b *bootstraps) noteID(p *process, id cluster.ID) {
	w := b.world
	b.first = cmp.Or(b.first, id)

	// A survivor's probe may reach only one member. That suffices, because a cluster begins only when all members have its ID.
	isLast := !slices.ContainsFunc(w.processes[:w.plan.cluster.nodes], func(q *process) bool { return q != p && q.metadata.Cluster != id })
	isKnown := func(q *process) bool {
		isInJoin := int(q.id) > w.plan.cluster.nodes && p.toldAddresses[q.id-1] == q.address() // not a member that has just rejoined
		canFind := isInJoin || (isLast && w.network.connects(p, q))
		return q.metadata.Cluster == b.first && !q.hasLostData() && canFind
	}

	switch {
	case !b.rebuilt[p]:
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

// awaitSecond waits until rebuilt machines that are partitioned bootstrap a cluster. They cannot tell their situation from a first
// installation, which must not need an operator.
func (b *bootstraps) awaitSecond() {
	b.world.expectWithin(longSilence+recoveryTime, func() bool { return b.second != cluster.ID{} },
		"bootstrap members on empty disks did not bootstrap, although no cluster responded")
	b.second = cluster.ID{}
}

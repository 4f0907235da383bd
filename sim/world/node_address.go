package world

import (
	"slices"
	"strconv"
	"time"

	"sqsd/model/lists"
	"sqsd/sim/internal/engine"
)

// Fault model of addresses: a node may restart at another address. Peers can connect to it only once they have learned the address,
// from the node itself or from a third node. Initially a node knows the addresses it was started with.
//
// Two nodes that know only each other's old addresses would never meet. A node therefore moves or leaves only if, afterwards, in
// every pair of nodes one knows the other's address or two remaining nodes know both. No node moves in runs with data loss or a
// core.

func (p *Plan) drawMoving(r engine.Random) {
	if !p.faultFree && len(p.core) == 0 && !p.faults.has(func(k *faultKind) bool { return k.rare }) {
		p.cluster.moving = oneOf(r, 0, 0, 20, 60)
	}
}

func (p *process) address() string {
	return "n" + strconv.Itoa(int(p.id)) + "-" + strconv.Itoa(p.moves) + ":1"
}

// byAddress returns the machine at an address, or nil if it has moved.
func (w *World) byAddress(address string) *process {
	return lists.Find(w.processes, func(p *process) bool { return p.joined && p.address() == address })
}

// drawAddress may move a node that is about to start to another address.
func (p *process) drawAddress() {
	w := p.world
	if percent := w.plan.cluster.moving; percent == 0 || w.faults.addressesFixed || !w.allAdmitted() || !p.jitter("address").Chance(percent) {
		return
	}

	p.moves++
	if !w.allCanFind(w.operator.staying()) {
		p.moves--
		return
	}
	w.probe(probeNewAddress)
	p.printf("moves to address %s", p.address())
}

// allCanFind reports whether all cluster members can find each other, given the nodes that stay.
func (w *World) allCanFind(stay []*process) bool {
	all := w.cluster()
	for i, p := range all {
		for _, q := range all[:i] {
			between := lists.Count(stay, func(other *process) bool { return other != p && other != q && other.canFind(p) && other.canFind(q) })
			if !p.canFind(q) && between < 2 {
				return false
			}
		}
	}
	return true
}

// canFind reports whether either of two nodes knows the other's address.
func (p *process) canFind(q *process) bool {
	return p.knows(q) || q.knows(p)
}

// hasLostTrackOf reports whether two nodes have both moved, and all that know their new addresses are down.
func (p *process) hasLostTrackOf(q *process) bool {
	isBetween := func(other *process) bool { return other.open && other.canFind(p) && other.canFind(q) }
	return p.moves > 0 && q.moves > 0 && !p.canFind(q) && !slices.ContainsFunc(p.world.processes, isBetween)
}

// knows reports whether a node has the address of another. A node that joins keeps only the addresses that it has used.
func (p *process) knows(q *process) bool {
	return p.metAddresses[q.id-1] == q.address() || (!p.world.plan.joins(p.id) && p.toldAddresses[q.id-1] == q.address())
}

// hasAnnouncedAddress reports whether any controller must know a node's address: it is registered, or all peers have met the node there.
func (p *process) hasAnnouncedAddress() bool {
	n := p.world.seen.Registry.Latest.Node(p.metadata.Node)
	hasNotMet := func(q *process) bool { return q != p && q.metAddresses[p.id-1] != p.address() }
	return p.moves == 0 || (n != nil && n.Address == p.address()) || !slices.ContainsFunc(p.world.cluster(), hasNotMet)
}

// learnAddresses gives a new node the addresses that it is started with: those of the bootstrap members, or of all current nodes.
func (p *process) learnAddresses() {
	w := p.world
	p.toldAddresses = make([]string, len(w.processes))
	p.metAddresses = make([]string, len(w.processes))
	for _, q := range w.cluster() {
		if q != p || !w.plan.joins(p.id) {
			p.toldAddresses[q.id-1] = q.address()
		}
	}
}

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
		w.faults.restart(p, p.jitter("address").Duration(0, time.Second))
	}

	for _, p := range all {
		for _, q := range all {
			if p.toldAddresses[q.id-1] != "" || (p != q && w.plan.joins(p.id)) {
				p.toldAddresses[q.id-1] = q.address()
			}
		}
	}
}

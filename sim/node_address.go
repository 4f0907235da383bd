package sim

import (
	"fmt"
	"slices"
	"time"

	"sqsd/node"
)

// Fault model of addresses: a node may restart at another address. Peers can connect to it only once they have learned the address,
// from the node itself or from a third node. Initially a node knows the addresses it was started with.
//
// Two nodes that know only each other's old addresses would never meet. A node therefore moves or leaves only if, afterwards, in
// every pair of nodes one knows the other's address or two remaining nodes know both. No node moves in runs with data loss or a
// core.

// dialAllEvery is how often a node greets those that it has no connection to, if addresses change.
const dialAllEvery = time.Second

func (p *Plan) drawMoving(r random) {
	if !p.faultFree && len(p.core) == 0 && !p.faults.has(func(k *faultKind) bool { return k.rare }) {
		p.cluster.moving = oneOf(r, 0, 0, 20, 60)
	}
}

// addressesChange says that nodes may have to look for each other.
func (p *Plan) addressesChange() bool { return p.cluster.moving+p.cluster.spares > 0 }

func (p *process) address() string { return fmt.Sprintf("n%d-%d:1", p.id, p.moves) }

// drawAddress gives a node that is about to start another address, or not.
func (p *process) drawAddress() {
	w := p.world
	if percent := w.plan.cluster.moving; percent == 0 || p.boot == 1 || !w.random.placement.chance(percent) {
		return
	}
	if p.moves++; !w.allCanFind(w.operator.members) {
		p.moves--
		return
	}
	w.probe("address: a node comes back at another address")
	p.printf("moves to address %s", p.address())
}

// allCanFind says that all nodes of the cluster will find each other, if some of them stay.
func (w *World) allCanFind(stay []node.NodeID) bool {
	all := w.cluster()
	for i, p := range all {
		for _, q := range all[:i] {
			between := 0
			for _, id := range stay {
				if other := w.processes[id-1]; other != p && other != q && other.canFind(p) && other.canFind(q) {
					between++
				}
			}
			if !p.canFind(q) && between < 2 {
				return false
			}
		}
	}
	return true
}

// canFind says that one of two nodes knows the address of the other one.
func (p *process) canFind(q *process) bool {
	return slices.Contains([]string{p.toldAddresses[q.id-1], p.metAddresses[q.id-1]}, q.address()) ||
		slices.Contains([]string{q.toldAddresses[p.id-1], q.metAddresses[p.id-1]}, p.address())
}

// learnAddresses gives a new node the addresses that it is started with.
func (p *process) learnAddresses() {
	w := p.world
	p.toldAddresses, p.metAddresses = make([]string, len(w.processes)), make([]string, len(w.processes))
	if !w.plan.joins(p.id) {
		for _, q := range w.processes[:w.plan.cluster.nodes] {
			p.toldAddresses[q.id-1] = q.address()
		}
		return
	}
	others := slices.DeleteFunc(slices.Clone(w.operator.members), func(id node.NodeID) bool {
		return id == p.id || w.processes[id-1].identity == nil
	})
	for _, known := range w.processes[oneOf(w.random.placement, others...)-1].identity.Addresses() {
		p.toldAddresses[known.Node-1] = known.Address
	}
}

func (p *process) knowsAddress(peer *process) bool {
	for _, known := range p.identity.Addresses() {
		if known.Node == peer.id && known.Address == peer.address() {
			return true
		}
	}
	return p.toldAddresses[peer.id-1] == peer.address()
}

// knownNodes are those whose address the node knows.
func (p *process) knownNodes() (ids []node.NodeID) {
	for _, q := range p.world.processes {
		if p.knowsAddress(q) {
			ids = append(ids, q.id)
		}
	}
	return ids
}

// dialAll greets all nodes to which there is no connection.
func (p *process) dialAll() {
	for _, q := range p.world.processes {
		p.dial(q)
	}
}

func (p *process) dialRegularly() {
	p.dialAll()
	if p.world.plan.addressesChange() {
		p.after(dialAllEvery, p.dialRegularly)
	}
}

func (p *process) noteAddress(peer *process) {
	p.metAddresses[peer.id-1] = peer.address()
	if p.world.plan.addressesChange() {
		p.dialAll() // it may have heard of others
	}
}

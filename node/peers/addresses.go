package peers

import (
	"slices"

	"sqsd/node/identity"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// OnChange sets the function to call whenever Candidates or Cluster may have changed. It may be called concurrently, and must not block.
func (t *Table) OnChange(f func()) {
	t.mu.Lock()
	defer t.unlock()
	t.onChange = f
}

// Addresses returns the addresses that nodes have announced, including this node's.
func (t *Table) Addresses() identity.AddressBook {
	t.mu.Lock()
	defer t.unlock()
	return t.identity.Addresses()
}

// Candidates returns the addresses to dial for each peer: first the one that the peer announced, then its hints. It omits this node's own
// address, which a former member may have had.
func (t *Table) Candidates() map[topology.NodeID][]string {
	t.mu.Lock()
	defer t.unlock()
	return t.candidates()
}

func (t *Table) candidates() map[topology.NodeID][]string {
	all := map[topology.NodeID][]string{}
	add := func(id topology.NodeID, address string) {
		if t.isOther(id, address) && !slices.Contains(all[id], address) {
			all[id] = append(all[id], address)
		}
	}

	for _, p := range t.identity.Addresses() {
		add(p.Node, p.Address)
	}
	t.eachHint(add)
	return all
}

// eachHint calls f with the addresses that do not come from an announcement, each node's best first.
func (t *Table) eachHint(f func(id topology.NodeID, address string)) {
	for _, hints := range []cluster.Peers{t.discovered, t.cfg.Hints, t.cfg.Recorded} {
		for id, address := range hints { // order: any
			if !t.forgotten[id] {
				f(id, address)
			}
		}
	}
}

// Known returns the best address of every node that has one, including this node.
func (t *Table) Known() cluster.Peers {
	t.mu.Lock()
	defer t.unlock()

	all := cluster.Peers{}
	for _, p := range t.identity.Addresses() {
		all[p.Node] = p.Address
	}

	t.eachHint(func(id topology.NodeID, address string) {
		if _, ok := all[id]; !ok && t.isOther(id, address) {
			all[id] = address
		}
	})
	return all
}

func (t *Table) isOther(id topology.NodeID, address string) bool {
	return id != t.cfg.Identity.Node && address != t.cfg.Identity.Address
}

// Forget drops the addresses of a node that is no longer a member. The table learns its address again if a peer still announces it.
func (t *Table) Forget(id topology.NodeID) {
	t.mu.Lock()
	defer t.unlock()
	if addresses := t.candidates()[id]; addresses != nil {
		t.discovered[id] = addresses[0] // for Recall
	}

	t.identity.Forget(id)
	t.forgotten[id] = true
	t.callbacks = append(t.callbacks, t.onChange)
}

// Recall resumes dialing a forgotten node that is still running. Such a node does not announce its address again while its own connection
// to this node stays open.
func (t *Table) Recall(id topology.NodeID) {
	t.mu.Lock()
	defer t.unlock()
	if t.forgotten[id] && t.candidates()[id] == nil {
		delete(t.forgotten, id)
		t.callbacks = append(t.callbacks, t.onChange)
	}
}

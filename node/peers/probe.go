package peers

import (
	"context"
	"slices"
	"time"

	"sqsd/node/identity"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// Probe sends a hello to an address, and returns the reply without completing the handshake. A hello for node 0 asks which node is there:
// every release rejects it quietly, and replies with its own. The error matches [context.DeadlineExceeded] if the address is silent, which
// leaves open whether a node runs there.
type Probe func(ctx context.Context, address string, h Hello) (Hello, error)

// Anonymous returns the hello of a node that belongs to no cluster. Its receiver draws no conclusion from it.
func Anonymous() Hello { return Hello{Hello: identity.Hello{New: true}} }

// OtherCluster is a running cluster that this node has met at an address of its own cluster, or that expects a node at this node's address.
type OtherCluster struct {
	Cluster cluster.ID `json:"cluster"`
	Address string     `json:"address"` // of one of its nodes
}

const (
	// reportOtherFor is how long another cluster is reported after the latest contact. Contacts repeat every few seconds.
	reportOtherFor = 10 * time.Second
	// maxOtherClusters bounds the clusters that are remembered.
	maxOtherClusters = 8
)

// contact is the latest hello from another cluster.
type contact struct {
	OtherCluster
	at time.Duration
}

// Probed records the reply to a probe.
func (t *Table) Probed(reply Hello) {
	t.mu.Lock()
	defer t.unlock()
	t.observe(reply, true)
}

// observe records what a hello reveals, whether or not the handshake succeeds. dialed is set if this node chose the sender's address.
func (t *Table) observe(h Hello, dialed bool) {
	switch {
	case t.identity.IsNew():
		t.observeAsNew(h, dialed)
	case h.New:
	case h.Cluster != t.cluster:
		t.noteOtherCluster(OtherCluster{h.Cluster, h.address()})
	case dialed:
		t.noteAddress(h.From, h.address())
	}
}

// address returns the address that the sender announces, or "".
func (h Hello) address() string {
	for _, p := range h.Addresses {
		if p.Node == h.From {
			return p.Address
		}
	}
	return ""
}

// noteAddress adds a candidate address for a peer. It stays a hint, because only a complete handshake verifies the peer.
func (t *Table) noteAddress(id topology.NodeID, address string) {
	if address != "" && t.isOther(id, address) && !slices.Contains(t.candidates()[id], address) {
		t.discovered[id] = address
		t.callbacks = append(t.callbacks, t.onChange)
	}
}

func (t *Table) noteOtherCluster(other OtherCluster) {
	now := t.expireContacts()
	if i := slices.IndexFunc(t.contacts, func(c contact) bool { return c.Cluster == other.Cluster }); i >= 0 {
		t.contacts[i] = contact{other, now}
	} else if len(t.contacts) < maxOtherClusters {
		t.contacts = append(t.contacts, contact{other, now})
		if report := t.cfg.OnOtherCluster; report != nil {
			t.callbacks = append(t.callbacks, func() { report(other) })
		}
	}
}

func (t *Table) expireContacts() (now time.Duration) {
	now = t.cfg.Runtime.Elapsed()
	t.contacts = slices.DeleteFunc(t.contacts, func(c contact) bool { return now-c.at > reportOtherFor })
	return now
}

// OtherClusters returns the other clusters that this node has met recently.
func (t *Table) OtherClusters() (all []OtherCluster) {
	t.mu.Lock()
	defer t.unlock()
	t.expireContacts()
	for _, c := range t.contacts {
		all = append(all, c.OtherCluster)
	}
	return all
}

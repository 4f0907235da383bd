package peers

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sqsd/node/identity"
	"sqsd/node/topology/cluster"
)

// A bootstrap member starts with a provisional cluster ID, and completes no handshake until it has the final one. The member with the
// lowest node ID draws it, and the others take it from any member's hello. The lowest member first waits to hear from all others, because
// a directory that a release up to 0.3.0 has created has its final ID from the start.
//
// Until it is admitted, a bootstrap member has neither voted nor stored an entry. If it finds a running cluster in that time, it accepts no
// more peers. That stops the whole bootstrap, because every member needs a handshake with every other.

var (
	// ErrBootstrapping rejects a handshake between bootstrap members that do not both have the final cluster ID yet.
	ErrBootstrapping = errors.New("the bootstrap members have not agreed on a cluster ID yet")
	// ErrClusterExists means that a bootstrap member without data has found a running cluster, which it must join.
	ErrClusterExists = fmt.Errorf("%w: its settings would bootstrap a cluster, but one exists already", identity.ErrDataLost)
)

// Existing is a running cluster that a bootstrap member has found.
type Existing struct {
	Cluster   cluster.ID `json:"cluster"`
	Addresses []string   `json:"addresses"`
}

// Cluster returns the ID of this node's cluster. Only a provisional one can change.
func (t *Table) Cluster() cluster.ID {
	t.mu.Lock()
	defer t.unlock()
	return t.cluster
}

// Existing returns the cluster that this node must join instead of bootstrapping one, or nil.
func (t *Table) Existing() *Existing {
	t.mu.Lock()
	defer t.unlock()
	return t.existing
}

// ChooseCluster returns the final ID for the cluster that this node bootstraps, or false while it has to wait for other members.
func (t *Table) ChooseCluster() (id cluster.ID, ok bool) {
	t.mu.Lock()
	defer t.unlock()

	members := t.cfg.Identity.Peers
	for _, member := range members {
		if id, heard := t.announced[member]; heard && !id.IsProvisional() {
			return id, true
		}
	}

	if t.cfg.Identity.Node != slices.Min(members) || len(t.announced) < len(members)-1 {
		return cluster.ID{}, false
	}
	return t.cluster.Unique(t.cfg.Runtime), true
}

// SetCluster replaces the provisional ID with the final one, which must be durable. Handshakes can succeed from then on.
func (t *Table) SetCluster(id cluster.ID) {
	t.mu.Lock()
	defer t.unlock()
	if t.existing == nil {
		t.cluster = id
		t.identity.Release()
		t.callbacks = append(t.callbacks, t.onChange)
	}
}

// AwaitProgress waits until the result of Existing, ChooseCluster or Admitted may have changed, or ctx ends. Only one task may call it.
func (t *Table) AwaitProgress(ctx context.Context) { t.progress.Wait(ctx, ctx) }

// observeAsNew records what a hello means for a node that is not admitted. dialed is set if this node chose the sender's address.
func (t *Table) observeAsNew(h Hello, dialed bool) {
	self := t.cfg.Identity.Node
	sameSettings := h.Cluster.SameSettings(t.cluster)
	knowsThisNode := h.To == self && h.Peer != identity.Incarnation{}
	switch {
	case h.New && sameSettings && h.From != self && slices.Contains(t.cfg.Identity.Peers, h.From):
		t.announced[h.From] = h.Cluster
	case h.New, h.Cluster == t.cluster, t.existing != nil:
		return
	case dialed, sameSettings, knowsThisNode: // any other cluster merely had a node at this address once
		t.existing = &Existing{Cluster: h.Cluster}
		for _, p := range h.Addresses {
			t.existing.Addresses = append(t.existing.Addresses, p.Address)
		}
	}

	t.progress.Notify()
}

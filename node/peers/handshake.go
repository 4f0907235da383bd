package peers

import (
	"errors"
	"fmt"

	"sqsd/node/identity"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// Hello is the message that each side of a connection sends first.
type Hello struct {
	Cluster  cluster.ID
	From, To topology.NodeID
	identity.Hello
}

// Errors for a connection between nodes that did not expect each other.
var (
	ErrOtherNode    = errors.New("another node is at this address")
	ErrOtherCluster = errors.New("peer belongs to another cluster")
)

// Hello returns this node's hello for a peer.
func (t *Table) Hello(to topology.NodeID) Hello {
	t.mu.Lock()
	defer t.unlock()
	return Hello{t.cluster, t.cfg.Identity.Node, to, t.identity.Hello(to)}
}

// CheckHello verifies a dialer's hello at the receiver. The receiver responds even to a dialer that it rejects, so that the dialer learns
// the reason. It does not respond if its own data is at fault: the dialer would record an incarnation that must never run.
func (t *Table) CheckHello(h Hello) (respond bool, err error) {
	t.mu.Lock()
	defer t.unlock()

	t.observe(h, false)
	if t.existing != nil {
		return false, ErrClusterExists
	}

	fenced, err := t.checkIDs(h)
	if err == nil {
		fenced, err = t.identity.Verify(h.From, h.Hello)
	}
	return !fenced, err
}

// CheckReply verifies at the dialer that a reply comes from the node that it dialed. Accept verifies that node's data.
func (t *Table) CheckReply(to topology.NodeID, h Hello) error {
	t.mu.Lock()
	defer t.unlock()

	t.observe(h, true)
	switch {
	case t.existing != nil:
		return ErrClusterExists
	case h.From == 0:
		return fmt.Errorf("%w: found a node that has not joined a cluster yet, expected node %d", ErrOtherNode, to)
	case h.From == to:
		_, err := t.checkIDs(h)
		return err
	case h.Cluster == t.cluster:
		if err := t.identity.VerifyReplacement(h.From, h.Hello); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w: found node %d, expected node %d", ErrOtherNode, h.From, to)
}

// checkIDs verifies that a hello is meant for this node and this cluster. fenced means that this node's own data is at fault.
func (t *Table) checkIDs(h Hello) (fenced bool, err error) {
	if self := t.cfg.Identity.Node; h.To != self {
		return false, fmt.Errorf("%w: the peer expects node %d, but this is node %d", ErrOtherNode, h.To, self)
	}
	if h.Cluster == t.cluster && !h.Cluster.IsProvisional() {
		return false, nil
	}

	if fenced, err := t.identity.VerifyForeign(h.From, h.Hello); err != nil {
		return fenced, err
	}
	switch {
	case !t.identity.IsNew() || !h.New:
		return false, ErrOtherCluster
	case !h.Cluster.SameSettings(t.cluster):
		return false, fmt.Errorf("%w: all bootstrap members need the same --peers and --shards", ErrOtherCluster)
	case h.Cluster.IsProvisional() || t.cluster.IsProvisional():
		return false, ErrBootstrapping
	}
	return false, fmt.Errorf("%w, from an unfinished bootstrap: restart both nodes on empty data directories", ErrOtherCluster)
}

// Accept verifies a peer that has verified this node, and records its incarnation and the addresses that it knows. It calls done, possibly
// before it returns: with nil once the record is durable, otherwise with the reason for rejecting the peer.
func (t *Table) Accept(h Hello, done func(error)) {
	t.mu.Lock()
	defer t.unlock()

	if t.existing != nil {
		t.callbacks = append(t.callbacks, func() { done(ErrClusterExists) })
		return
	}

	t.identity.Accept(h.From, h.Hello, func(err error) {
		if err == nil {
			t.callbacks = append(t.callbacks, t.onChange)
		}
		t.callbacks = append(t.callbacks, func() { done(err) })
	})
}

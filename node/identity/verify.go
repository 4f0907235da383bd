package identity

import (
	"errors"
	"fmt"
	"slices"

	"sqsd/node/topology"
)

// Verify returns an error if a peer's hello must be rejected. It records nothing about the peer. If self is true, this node is at fault: it
// has lost data, is now fenced, and must not respond. A peer that is itself rejected cannot fence this node.
func (i *Identity) Verify(peer topology.NodeID, g Hello) (self bool, err error) {
	if i.fenced != nil {
		return true, i.fenced
	}
	if err := i.verifyPeer(peer, g.Self); err != nil {
		return false, err
	}
	return i.verifySelf(peer, g)
}

// VerifyForeign checks a hello that names a different cluster id. It returns an error only if the hello shows that one of the two nodes has
// lost its data. If self is true, that node is this one.
//
// A new node derives its cluster id from its list of peers, which may have changed since the bootstrap. A node that lost its data can
// therefore return with a different id than its own cluster has. So a new node believes a peer that knows it with different data. An
// admitted node does not: in another cluster, its node id may belong to a different node.
func (i *Identity) VerifyForeign(peer topology.NodeID, g Hello) (self bool, err error) {
	switch {
	case i.fenced != nil:
		return true, i.fenced
	case i.admitted == !g.New: // both are new, or neither
		return false, nil
	case i.admitted:
		return false, i.verifyPeer(peer, g.Self)
	}
	return i.verifySelf(peer, g)
}

// VerifyReplacement checks a node of this cluster that responds at another node's address. An error means that this node is now fenced.
//
// A node that loses its data twice returns with its original id, which no peer may remember. If it finds a node that joined later, the
// cluster is not waiting to bootstrap: it has already run, with this node on different data. Fencing is safe in any case, because a node
// that is not admitted has neither voted nor stored entries.
func (i *Identity) VerifyReplacement(peer topology.NodeID, g Hello) error {
	if len(i.Missing()) == 0 || g.New || slices.Contains(i.cfg.Peers, peer) {
		return nil
	}

	i.addresses = i.addresses.with(g.Addresses)
	i.Fence(fmt.Errorf("%w: it is configured to bootstrap a cluster that already exists, which node %d has joined", ErrDataLost, peer))
	return i.fenced
}

// Why an incarnation cannot follow the latest known one.
var (
	errOtherData = errors.New("a different data id")
	errOlderCopy = errors.New("an older copy of the data")
)

// follows returns nil if an incarnation can be the latest known one or a later one, else the reason why not.
func (l Incarnation) follows(known Incarnation) error {
	isOtherBoot := l.Number == known.Number && l.Boot != known.Boot
	switch {
	case l.Data != known.Data:
		return errOtherData
	case l.Number < known.Number || isOtherBoot:
		return errOlderCopy
	}
	return nil
}

// verifySelf fences this node if the peer knows an incarnation that this node does not. It keeps the peer's addresses, where the node can
// ask for a new id.
func (i *Identity) verifySelf(peer topology.NodeID, g Hello) (self bool, err error) {
	if err = i.recall(peer, g.Peer); err != nil {
		i.addresses = i.addresses.with(g.Addresses)
		i.Fence(err)
	}
	return err != nil, err
}

// recall returns an error if this node does not remember the incarnation that a peer knows. Numbers alone would not do,
// because an older copy that is started often enough reaches every number.
func (i *Identity) recall(peer topology.NodeID, known Incarnation) error {
	p := i.peers[peer]
	switch {
	case known == Incarnation{}:
		return nil
	case known.Data == tombstone:
		return fmt.Errorf("%w, as node %d reports", ErrDeclaredLost, peer)
	case known.Data != i.self.Data:
		return fmt.Errorf("%w: node %d knows it with %w (%s, now %s)", ErrDataLost, peer, errOtherData, known.Data, i.self.Data)
	case p != nil && known.Number < p.knows, slices.Contains(i.incarnations, known):
		return nil // a delayed hello, or an incarnation of this node
	}
	return fmt.Errorf("%w: node %d last saw it in %s", ErrRolledBack, peer, known.describe(i.self))
}

// verifyPeer returns an error if a peer's incarnation cannot follow its latest known one.
func (i *Identity) verifyPeer(peer topology.NodeID, now Incarnation) error {
	p := i.peers[peer]
	if p == nil {
		return nil
	}
	if p.incarnation.Data == tombstone {
		return fmt.Errorf("node %d was declared permanently lost by sqsd recover, and can only rejoin as a new member", peer)
	}

	switch err := now.follows(p.incarnation); err {
	case errOtherData:
		return fmt.Errorf("node %d is known with %w (%s, now %s): it has lost acknowledged writes and cannot take part in the cluster",
			peer, err, p.incarnation.Data, now.Data)
	case errOlderCopy:
		return fmt.Errorf("node %d has %w and cannot take part in the cluster: it was last seen in %s", peer, err, p.incarnation.describe(now))
	}
	return nil
}

// describe contrasts the incarnation that a peer last saw with the current one, for an error message.
func (l Incarnation) describe(now Incarnation) string {
	another := ""
	if l.Number == now.Number {
		another = "another "
	}
	return fmt.Sprintf("incarnation %d, and it is now in %sincarnation %d", l.Number, another, now.Number)
}

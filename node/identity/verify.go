package identity

import (
	"errors"
	"fmt"
	"slices"

	"sqsd/node/topology"
)

// Judge says why a peer's greeting must be refused. It notes nothing of the peer. If self is true, the fault is this node's:
// it has lost data, must stop, and must not answer. A peer that is refused itself cannot stop this node.
func (i *Identity) Judge(peer topology.NodeID, g Greeting) (self bool, err error) {
	if i.refused != nil {
		return true, i.refused
	}
	if err := i.judgePeer(peer, g.Self); err != nil {
		return false, err
	}
	return i.judgeSelf(peer, g)
}

// JudgeStranger judges a greeting that names another cluster id. The error says that one of the two nodes has lost its data;
// it is nil if the greeting does not show that. self is as for [Identity.Judge].
//
// A new node makes its cluster id from the list of nodes that it was started with. That list may have changed since the
// cluster began. Then a node that has lost its data comes with another cluster id than its own cluster has. So a new node
// believes a peer that knows it with other data. A node that was admitted to a cluster does not: in another cluster its
// number may belong to another node.
func (i *Identity) JudgeStranger(peer topology.NodeID, g Greeting) (self bool, err error) {
	switch {
	case i.refused != nil:
		return true, i.refused
	case i.admitted == !g.New: // both are new, or neither
		return false, nil
	case i.admitted:
		return false, i.judgePeer(peer, g.Self)
	}
	return i.judgeSelf(peer, g)
}

// JudgeSuccessor judges a node of this cluster that is found at the address of another one. The error says that this node must stop.
//
// A node that has lost its data twice comes with the number that it had at the beginning, which nobody may know any more. If it finds a
// node that has joined since, the cluster does not wait for it to begin: it has run, and this node with other data. To stop does no harm
// in any case, as a node that still waits for others has promised nothing.
func (i *Identity) JudgeSuccessor(peer topology.NodeID, g Greeting) error {
	if len(i.Missing()) == 0 || g.New || slices.Contains(i.cfg.Peers, peer) {
		return nil
	}
	i.addresses = i.addresses.with(g.Addresses)
	i.Refuse(fmt.Errorf("%w: the cluster that it is to start has run before, and node %d has joined it", ErrForgotten, peer))
	return i.refused
}

// Why an incarnation cannot follow the latest known one.
var (
	errOtherData = errors.New("other data")
	errOlderCopy = errors.New("an older copy of the data")
)

// follows returns nil if an incarnation can be the latest known one or a later one, else the reason why not.
func (l Incarnation) follows(known Incarnation) error {
	switch {
	case l.Data != known.Data:
		return errOtherData
	case l.Number < known.Number || l.Number == known.Number && l.Boot != known.Boot:
		return errOlderCopy
	}
	return nil
}

// judgeSelf stops this node if the peer knows an incarnation that this node does not. It keeps the addresses that the peer
// knows, because there the node can ask for another number.
func (i *Identity) judgeSelf(peer topology.NodeID, g Greeting) (self bool, err error) {
	if err = i.recall(peer, g.Peer); err != nil {
		i.addresses = i.addresses.with(g.Addresses)
		i.Refuse(err)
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
	case known.Data != i.self.Data:
		return fmt.Errorf("%w: node %d knows it with %w (%s, now %s)", ErrForgotten, peer, errOtherData, known.Data, i.self.Data)
	case p != nil && known.Number < p.knows, slices.Contains(i.incarnations, known):
		return nil // an old greeting, or an incarnation of this node
	}
	return fmt.Errorf("%w: node %d has met it in %s", ErrRolledBack, peer, known.describe(i.self))
}

// judgePeer returns an error if a peer must be refused, because its incarnation does not follow the latest known one.
func (i *Identity) judgePeer(peer topology.NodeID, now Incarnation) error {
	p := i.peers[peer]
	if p == nil {
		return nil
	}
	switch err := now.follows(p.incarnation); err {
	case errOtherData:
		return fmt.Errorf("node %d is known with %w (%s, now %s): it has lost what it promised to keep and must not take part",
			peer, err, p.incarnation.Data, now.Data)
	case errOlderCopy:
		return fmt.Errorf("node %d has %w: it was met in %s, and must not take part", peer, err, p.incarnation.describe(now))
	}
	return nil
}

// describe is for errors: it compares the incarnation that was met with the present one.
func (l Incarnation) describe(now Incarnation) string {
	another := ""
	if l.Number == now.Number {
		another = "another "
	}
	return fmt.Sprintf("life %d, now it is in %slife %d", l.Number, another, now.Number)
}

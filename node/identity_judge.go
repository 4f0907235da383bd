package node

import (
	"errors"
	"fmt"
	"slices"

	"sqsd/node/codec"
)

// Judge says why a peer's greeting must be refused. It notes nothing of the peer. If self is true, the fault is this node's:
// it has lost data, must stop, and must not answer. A peer that is refused itself cannot stop this node.
func (i *Identity) Judge(peer NodeID, g Greeting) (self bool, err error) {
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
func (i *Identity) JudgeStranger(peer NodeID, g Greeting) (self bool, err error) {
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
func (i *Identity) JudgeSuccessor(peer NodeID, g Greeting) error {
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
func (i *Identity) judgeSelf(peer NodeID, g Greeting) (self bool, err error) {
	if err = i.recall(peer, g.Peer); err != nil {
		i.addresses = i.addresses.with(g.Addresses)
		i.Refuse(err)
	}
	return err != nil, err
}

// recall returns an error if this node does not remember the incarnation that a peer knows. Numbers alone would not do,
// because an older copy that is started often enough reaches every number.
func (i *Identity) recall(peer NodeID, known Incarnation) error {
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
func (i *Identity) judgePeer(peer NodeID, now Incarnation) error {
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

// The record of an identity. All its incarnations have the same data id, so it is written once.

const maxReason = 1000 // bytes kept of the reason why a node was refused

// identityRecord is the record of an Identity.
type identityRecord struct{ *Identity }

// Code implements codec.Record.
func (r identityRecord) Code(c *codec.Coder) {
	i := r.Identity
	c.Format(byte(firstFormat))
	c.Fixed(i.self.Data[:])
	c.Bool(&i.admitted)
	codec.List(c, &i.incarnations, 9, unbounded, func(c *codec.Coder, l *Incarnation) {
		l.codeWithoutData(c)
		if c.Reading() {
			l.Data = i.self.Data
			i.self = *l
		}
	})
	r.codePeers(c)
	i.addresses.Code(c)
	r.codeRefusal(c)
}

func (l *Incarnation) codeWithoutData(c *codec.Coder) {
	c.Uint(&l.Number)
	c.Word(&l.Boot)
}

// codePeers is the list of known peers in order of their ids.
func (r identityRecord) codePeers(c *codec.Coder) {
	var ids []NodeID
	for id := range r.peers { // order: sorted below
		ids = append(ids, id)
	}
	slices.Sort(ids)
	codec.List(c, &ids, 27, unbounded, func(c *codec.Coder, id *NodeID) {
		codeID(c, id)
		if c.Reading() {
			r.peers[*id] = &knownPeer{}
		}
		p := r.peers[*id]
		c.Fixed(p.incarnation.Data[:])
		p.incarnation.codeWithoutData(c)
		c.Uint(&p.knows)
		c.Bool(&p.admits)
	})
}

// codeRefusal is the reason why the node must not run: its kind, 0 if there is none, and its text.
func (r identityRecord) codeRefusal(c *codec.Coder) {
	kinds := [...]error{nil, ErrRolledBack, ErrForgotten}
	kind, text := byte(0), ""
	if r.refused != nil {
		kind, text = 1, r.refused.Error()
		if errors.Is(r.refused, ErrForgotten) {
			kind = 2
		}
		text = text[:min(len(text), maxReason)]
	}
	c.Byte(&kind)
	switch {
	case int(kind) >= len(kinds):
		c.Fail(codec.ErrNumber)
	case kind > 0:
		if c.String(&text); c.Reading() {
			r.refused = refusal{kinds[kind], text}
		}
	}
}

// refusal is the reason why a node must not run, as it was stored.
type refusal struct {
	error
	text string
}

func (r refusal) Error() string { return r.text }
func (r refusal) Unwrap() error { return r.error }

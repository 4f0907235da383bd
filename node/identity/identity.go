package identity

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/store"
	"sqsd/node/topology"
)

// DataID identifies a node's data directory. It is random, so a node that restarts on an empty disk gets a different one.
type DataID [16]byte

func (d DataID) String() string { return hex.EncodeToString(d[:]) }

// Incarnation identifies one run of a node.
type Incarnation struct {
	Data   DataID
	Number uint64 // counts the starts on this data
	Boot   uint64 // random: two processes that were started on copies of one disk have the same Number, but not the same Boot
}

// Hello is the handshake message that each side of a connection sends first.
type Hello struct {
	Self Incarnation
	// New is set if the sender has never been admitted (see [Identity.Admitted]), and so has never voted or stored an entry.
	New bool
	// Peer is the receiver's latest incarnation known to the sender, or zero.
	Peer Incarnation
	// Addresses are all addresses that the sender knows, including its own.
	Addresses AddressBook
}

// Config configures an [Identity]. Node, Store, Random and Fail are required.
type Config struct {
	Node topology.NodeID
	// Peers are the bootstrap members, including this node unless it joins later.
	Peers []topology.NodeID
	// Join is set if the node joins an existing cluster.
	Join bool
	// Held defers the admission of a sole bootstrap member until [Identity.Release].
	Held bool
	// Address is where peers reach this node. It is empty on a single-node server.
	Address string
	// Store is the node's log store.
	Store  disk.Store
	Random io.Reader
	// Fail is called when the node must stop, with an error that fences it ([IsFenced]) or a store error.
	Fail func(error)
}

// Errors that fence a node: it must never run on its current data again.
var (
	// ErrDataLost means that a peer knows this node with a different data id.
	ErrDataLost = errors.New("this node has lost its data, or was started with other data")
	// ErrRolledBack means that this node's disk is an older copy, and lacks votes or entries that the node has acknowledged.
	ErrRolledBack = errors.New("this node's data is an older copy of what it had")
	// ErrDeclaredLost means that the cluster has been recovered without this node, whose shards may have another history since.
	ErrDeclaredLost = errors.New("sqsd recover has declared this node permanently lost")
)

// IsFenced reports whether err wraps one of the errors that fence a node.
func IsFenced(err error) bool {
	return errors.Is(err, ErrDataLost) || errors.Is(err, ErrRolledBack) || errors.Is(err, ErrDeclaredLost)
}

// Identity holds a node's data id and incarnation, those of its peers, and the addresses of all nodes. Peers reject a node that returns
// with different data or an older copy of its data, and the node fences itself when it learns of this. Everything that an Identity
// announces or accepts is durable first. It must be used from one goroutine at a time.
//
// An older copy may have been started more often than the original, so that a peer sees only a higher number. But the node remembers its
// own incarnations, and the one that the peer knows is not among them. A node therefore verifies what its peer knows about it before the
// peer records its new incarnation. The handshake between A and B is:
//  1. A sends its hello.
//  2. B verifies it. If B must fence itself, it does not respond. Otherwise it responds with its own hello.
//  3. A verifies the response, records B's incarnation and confirms.
//  4. B records A's incarnation and accepts frames from A.
type Identity struct {
	cfg             Config
	self            Incarnation
	admitted        bool                           // now or in an earlier incarnation, see Admitted
	incarnations    []Incarnation                  // of this node on this data; the present one is the last
	peers           map[topology.NodeID]*knownPeer // the peers that it has met
	addresses       AddressBook                    // of other nodes
	fenced          error                          // why this node must never run on this data again
	saving          int                            // writes in progress
	durable         bool                           // the present incarnation is durable
	durablyAdmitted bool                           // admitted is durable
}

// knownPeer is what a node knows of a peer.
type knownPeer struct {
	incarnation Incarnation // the latest one that this node has met
	knows       uint64      // the latest incarnation of this node that the peer has met, as far as this node knows
	admits      bool        // the peer was new as well, or knew this node: see Missing
}

// Open starts a node's next incarnation, with a new data id if the store is empty. ready is called once the incarnation is durable; the
// node must not start a handshake before that.
//
// The error wraps disk.ErrCorrupt if the store has data but no identity, and satisfies [IsFenced] if the node was fenced.
func Open(cfg Config, ready func()) (*Identity, error) {
	i := &Identity{cfg: cfg, peers: map[topology.NodeID]*knownPeer{}}
	b, err := cfg.Store.Get([]byte(store.IdentityKey))
	switch {
	case err == nil:
		if err = codec.ReadVersioned("record", b, record{i}, codec.NextFormat); err != nil {
			err = store.Corrupt(err)
		} else {
			err = i.fenced
		}
	case errors.Is(err, disk.ErrNotFound):
		err = i.create()
	}
	if err != nil {
		return nil, fmt.Errorf("identity: %w", err)
	}

	var nonce [8]byte
	if _, err := io.ReadFull(cfg.Random, nonce[:]); err != nil {
		return nil, fmt.Errorf("read random bytes: %w", err)
	}

	i.self.Number++
	i.self.Boot = binary.BigEndian.Uint64(nonce[:])
	i.remember()
	if !cfg.Held && len(i.Missing()) == 0 {
		i.admitted = true
	}

	i.save(func(err error) {
		if err == nil {
			i.durable = true
			ready()
		}
	})
	return i, nil
}

// create makes a data id for an empty store.
func (i *Identity) create() error {
	empty := true
	if err := i.cfg.Store.Scan(nil, []byte{0xff}, func([]byte, []byte) bool { empty = false; return false }); err != nil {
		return err
	}

	if !empty {
		return fmt.Errorf("%w: the log store has data but no identity record", disk.ErrCorrupt)
	}
	_, err := io.ReadFull(i.cfg.Random, i.self.Data[:])
	return err
}

const (
	// recentIncarnations is how many of its latest incarnations a node always remembers. It does not always learn that a peer has
	// met one of them.
	recentIncarnations = 256
	// maxIncarnations is how many it remembers at most. If a peer knows an older one, the node takes itself for an older copy.
	maxIncarnations = 1 << 16
)

// remember adds the present incarnation, and drops those that are older than what any peer may know as the latest.
func (i *Identity) remember() {
	i.incarnations = append(i.incarnations, i.self)

	last := i.self.Number
	needed := i.self.Number
	for _, p := range i.peers { // order: any
		needed = min(needed, p.knows)
	}
	for _, p := range i.cfg.Peers {
		if p != i.cfg.Node && i.peers[p] == nil {
			needed = 0
		}
	}

	i.incarnations = slices.DeleteFunc(i.incarnations, func(l Incarnation) bool {
		isObsolete := l.Number < needed && last-l.Number >= recentIncarnations
		return isObsolete || last-l.Number >= maxIncarnations
	})
}

// Incarnation returns the current incarnation.
func (i *Identity) Incarnation() Incarnation { return i.self }

// Ready reports whether the node may take part in handshakes.
func (i *Identity) Ready() bool { return i.durable && i.fenced == nil }

// Hello returns the handshake message for a peer.
func (i *Identity) Hello(peer topology.NodeID) Hello {
	g := Hello{Self: i.self, New: !i.admitted, Addresses: i.Addresses()}
	if p := i.peers[peer]; p != nil {
		g.Peer = p.incarnation
	}
	return g
}

// Addresses returns the latest known addresses, including this node's.
func (i *Identity) Addresses() AddressBook {
	if i.cfg.Address == "" {
		return i.addresses
	}
	return i.addresses.with(AddressBook{{i.cfg.Node, i.cfg.Address, i.self.Number}})
}

// Forget drops the address of a node that has left the cluster. The address returns if a peer still announces it.
func (i *Identity) Forget(id topology.NodeID) { i.addresses = i.addresses.without(id) }

// Admitted reports whether this node may exchange frames with its peers. A joining node is admitted immediately. A bootstrap member must
// first complete a handshake with every other bootstrap member, in any of its incarnations.
func (i *Identity) Admitted() bool { return i.durablyAdmitted }

// IsNew reports whether this node has never been admitted, and so has neither voted nor stored an entry.
func (i *Identity) IsNew() bool { return !i.admitted }

// Release admits a node that only Config.Held has kept waiting.
func (i *Identity) Release() {
	if !i.admitted && len(i.Missing()) == 0 {
		i.admitted = true
		i.save(func(error) {}) // save reports an error to Config.Fail
	}
}

// Missing returns the peers whose handshake this node still needs before it is admitted.
//
// A new node does not vote, campaign or store anything until every other bootstrap member has proved to be new as well, or to know this
// node. Otherwise nodes that lost their disks could bootstrap a new cluster while another node still has all the data.
//
// A joining node cannot do that harm, because its replicas do nothing until a leader has added them and sent a snapshot. It waits for no
// peer; the bootstrap members may no longer exist.
func (i *Identity) Missing() (peers []topology.NodeID) {
	for _, p := range i.cfg.Peers {
		if met := i.peers[p]; !i.admitted && !i.cfg.Join && p != i.cfg.Node && (met == nil || !met.admits) {
			peers = append(peers, p)
		}
	}
	return peers
}

// Accept verifies a peer's hello and records its incarnation and addresses. It calls done, possibly before it returns: with nil once the
// record is durable, otherwise with the reason for rejecting the peer. The peer must already have verified this node's hello; see
// [Identity].
func (i *Identity) Accept(peer topology.NodeID, g Hello, done func(error)) {
	if _, err := i.Verify(peer, g); err != nil {
		done(err)
		return
	}

	p := i.peers[peer]
	if p == nil {
		p = &knownPeer{}
		i.peers[peer] = p
	}

	before := *p
	admitted := i.admitted
	addresses := i.addresses

	p.incarnation = g.Self
	p.knows = max(p.knows, g.Peer.Number)
	p.admits = p.admits || g.New || g.Peer.Data == i.self.Data
	i.admitted = i.admitted || len(i.Missing()) == 0
	i.addresses = i.addresses.with(g.Addresses)

	if before == *p && admitted == i.admitted && slices.Equal(addresses, i.addresses) && i.saving == 0 {
		done(nil)
		return
	}
	i.save(done)
}

// Fence stops the node with an error that satisfies [IsFenced], and records it so that the node never starts on this data again.
func (i *Identity) Fence(err error) {
	if i.fenced != nil {
		return
	}

	i.fenced = err
	i.save(func(failed error) {
		if failed == nil {
			i.cfg.Fail(err)
		}
	})
}

// save writes the identity and calls done when it is durable. After an error the node must stop.
func (i *Identity) save(done func(error)) {
	var b disk.Batch
	b.Set([]byte(store.IdentityKey), codec.Append(nil, record{i}))

	i.saving++
	admitted := i.admitted
	i.cfg.Store.Sync(&b, func(err error) {
		i.saving--
		if err != nil {
			err = fmt.Errorf("write the identity: %w", err)
			i.cfg.Fail(err)
		} else {
			i.durablyAdmitted = i.durablyAdmitted || admitted
		}
		done(err)
	})
}

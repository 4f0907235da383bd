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

// DataID identifies a node's data. It is random, so that a node which starts again with an empty disk gets another one.
type DataID [16]byte

func (d DataID) String() string { return hex.EncodeToString(d[:]) }

// Incarnation is the time from one start of a node to its end.
type Incarnation struct {
	Data   DataID
	Number uint64 // counts the starts on this data
	Boot   uint64 // random: two processes that were started on copies of one disk have the same Number, but not the same Boot
}

// Greeting is what each side of a connection sends first.
type Greeting struct {
	Self Incarnation
	// New says that the sender has never been admitted to the cluster, see [Identity.Admitted]. So it has never voted or
	// stored anything.
	New bool
	// Peer is the latest incarnation of the receiver that the sender has met; zero if there is none.
	Peer Incarnation
	// Addresses are all that the sender knows, with its own.
	Addresses AddressBook
}

// Config configures an [Identity].
type Config struct {
	Node topology.NodeID
	// Peers are the nodes that the cluster starts with, including this one unless it joins later.
	Peers []topology.NodeID
	// Join says that the node is to be added to a cluster that exists.
	Join bool
	// Address is where the other nodes reach this one. It is empty if there are none.
	Address string
	// Store is the node's log store.
	Store  disk.Store
	Random io.Reader
	// Fail is called when the node must stop: with [ErrForgotten], [ErrRolledBack] or an error of the store.
	Fail func(error)
}

// Errors that stop a node because its disk is not what it was.
var (
	// ErrForgotten means that a peer has met this node with other data.
	ErrForgotten = errors.New("this node has lost its data, or was started with other data")
	// ErrRolledBack means that this node's disk is an older copy, and lacks votes or entries that the node has acknowledged.
	ErrRolledBack = errors.New("this node's data is an older copy of what it had")
)

// IsRefusal says whether an error is one of these two. Then the node must not run on its data.
func IsRefusal(err error) bool { return errors.Is(err, ErrForgotten) || errors.Is(err, ErrRolledBack) }

// Identity is who a node is: its data id and its incarnation. It also knows those of its peers, and the addresses of all
// nodes. A node that comes back with other data, or with an older copy of its data, has lost votes and entries that it has
// acknowledged. So its peers refuse it. When they tell it so, it stops for good.
//
// Like a replica it is a passive object, used from one thread at a time. What it says of itself and what it notes of a peer is
// durable before it counts.
//
// An older copy may have been started more often than the original. Then a peer sees only a higher number and notices nothing.
// But the node itself remembers its incarnations, and the one that the peer knows is not among them. So a node judges what its
// peer knows of it, before the peer notes its new incarnation. Two nodes, A and B, greet each other like this:
//  1. A sends its greeting.
//  2. B judges it. If B must stop itself, it does not answer. Else it answers with its own greeting.
//  3. A judges the answer, notes B's incarnation and confirms.
//  4. B notes A's incarnation and takes frames from A.
type Identity struct {
	cfg             Config
	self            Incarnation
	admitted        bool                           // now or in an earlier incarnation, see Admitted
	incarnations    []Incarnation                  // of this node on this data; the present one is the last
	peers           map[topology.NodeID]*knownPeer // the peers that it has met
	addresses       AddressBook                    // of other nodes
	refused         error                          // why this node must never run on this data again
	saving          int                            // writes under way
	durable         bool                           // the present incarnation is durable
	durablyAdmitted bool                           // admitted is durable
}

// knownPeer is what a node knows of a peer.
type knownPeer struct {
	incarnation Incarnation // the latest one that this node has met
	knows       uint64      // the latest incarnation of this node that the peer has met, as far as this node knows
	admits      bool        // the peer was new as well, or knew this node: see Missing
}

// Open begins the next incarnation of a node. If the store is empty, the node gets a new data id. ready is called when
// the incarnation is durable; before that, the node must not greet a peer.
//
// The error wraps disk.ErrCorrupt if the store has data but no identity. It is [ErrForgotten] or [ErrRolledBack] if the node
// has stopped with this error before.
func Open(cfg Config, ready func()) (*Identity, error) {
	i := &Identity{cfg: cfg, peers: map[topology.NodeID]*knownPeer{}}
	b, err := cfg.Store.Get([]byte(store.IdentityKey))
	switch {
	case err == nil:
		if err = codec.ReadVersioned("record", b, record{i}, codec.NextFormat); err != nil {
			err = store.Corrupt(err)
		} else {
			err = i.refused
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
	i.admitted = i.admitted || len(i.Missing()) == 0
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
		return fmt.Errorf("%w: the store has data, but does not say whose", disk.ErrCorrupt)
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
	last, needed := i.self.Number, i.self.Number
	for _, p := range i.peers { // order: any
		needed = min(needed, p.knows)
	}
	for _, p := range i.cfg.Peers {
		if p != i.cfg.Node && i.peers[p] == nil {
			needed = 0
		}
	}
	i.incarnations = slices.DeleteFunc(i.incarnations, func(l Incarnation) bool {
		return l.Number < needed && last-l.Number >= recentIncarnations || last-l.Number >= maxIncarnations
	})
}

// Incarnation is the present one.
func (i *Identity) Incarnation() Incarnation { return i.self }

// Ready says whether the node may greet its peers.
func (i *Identity) Ready() bool { return i.durable && i.refused == nil }

// Greet is the greeting for a peer.
func (i *Identity) Greet(peer topology.NodeID) Greeting {
	g := Greeting{Self: i.self, New: !i.admitted, Addresses: i.Addresses()}
	if p := i.peers[peer]; p != nil {
		g.Peer = p.incarnation
	}
	return g
}

// Addresses are the latest that this node knows, with its own.
func (i *Identity) Addresses() AddressBook {
	if i.cfg.Address == "" {
		return i.addresses
	}
	return i.addresses.with(AddressBook{{i.cfg.Node, i.cfg.Address, i.self.Number}})
}

// Forget drops the address of a node that has left the cluster. It comes back if another node still tells it.
func (i *Identity) Forget(id topology.NodeID) { i.addresses = i.addresses.without(id) }

// Admitted says whether this node takes part in the cluster. Only then may frames pass between it and its peers. A node that
// joins takes part at once. Another one must have met all nodes that the cluster starts with, in any incarnation.
func (i *Identity) Admitted() bool { return i.durablyAdmitted }

// Missing are the peers that this node must still meet to be admitted.
//
// A new node does not vote, campaign or store anything before it has met every other node that the cluster starts with, and
// each of them was new as well or knew this node. Otherwise nodes that have lost their disks could start a new cluster, while
// another node still has all the data.
//
// A node that joins an existing cluster cannot do that harm: its replicas do nothing before a leader has added them and sent a
// snapshot. So it need not meet anybody. The nodes that the cluster started with may not exist any more.
func (i *Identity) Missing() (peers []topology.NodeID) {
	for _, p := range i.cfg.Peers {
		if met := i.peers[p]; !i.admitted && !i.cfg.Join && p != i.cfg.Node && (met == nil || !met.admits) {
			peers = append(peers, p)
		}
	}
	return peers
}

// Meet judges a greeting and notes the peer's incarnation and the addresses that it knows. It calls done, possibly at once:
// with nil when all that is durable, else with the reason to refuse the peer. The peer must have judged this node's greeting
// before, see [Identity].
func (i *Identity) Meet(peer topology.NodeID, g Greeting, done func(error)) {
	if _, err := i.Judge(peer, g); err != nil {
		done(err)
		return
	}
	p := i.peers[peer]
	if p == nil {
		p = &knownPeer{}
		i.peers[peer] = p
	}
	before, admitted, addresses := *p, i.admitted, i.addresses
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

// Refuse stops the node for good with [ErrForgotten] or [ErrRolledBack]. It does not start again on this data.
func (i *Identity) Refuse(err error) {
	if i.refused != nil {
		return
	}
	i.refused = err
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

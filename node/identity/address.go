package identity

import (
	"cmp"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/topology"
)

// NodeAddress is a node's address as of one incarnation.
type NodeAddress struct {
	Node        topology.NodeID
	Address     string // host:port
	Incarnation uint64 // its number
}

// AddressBook holds the latest known address of each node, sorted by node id. It is immutable.
//
// Nodes exchange address books in every handshake, so a node that is new or has moved needs to reach only one peer that the others know.
type AddressBook []NodeAddress

const (
	// maxAddresses bounds an address book, far above the size of any cluster.
	maxAddresses = 100
)

// with merges another book into a copy of b. For each node, the address of the later incarnation wins.
func (b AddressBook) with(told AddressBook) AddressBook {
	for _, p := range told {
		at, known := slices.BinarySearchFunc(b, p.Node, func(q NodeAddress, id topology.NodeID) int { return cmp.Compare(q.Node, id) })
		switch {
		case known && p.Incarnation > b[at].Incarnation:
			b = slices.Clone(b)
			b[at] = p
		case !known && len(b) < maxAddresses:
			b = slices.Insert(slices.Clone(b), at, p)
		}
	}
	return b
}

func (b AddressBook) without(id topology.NodeID) AddressBook {
	return slices.DeleteFunc(slices.Clone(b), func(p NodeAddress) bool { return p.Node == id })
}

// Code implements codec.Record.
func (b *AddressBook) Code(c *codec.Coder) {
	codec.List(c, b, 3, maxAddresses, func(c *codec.Coder, p *NodeAddress) {
		codec.ID(c, &p.Node)
		c.String(&p.Address)
		if len(p.Address) > topology.MaxAddress {
			c.Fail(codec.ErrNumber)
		}
		c.Uint(&p.Incarnation)
	})
	if c.Reading() && !slices.IsSortedFunc(*b, func(p, q NodeAddress) int { return cmp.Compare(p.Node, q.Node) }) {
		c.Fail(codec.ErrOrder)
	}
}

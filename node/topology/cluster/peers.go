package cluster

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sqsd/node/topology"
)

// Peers maps node IDs to peer addresses. An entry does not imply membership, which each shard replicates.
type Peers map[topology.NodeID]string

// MaxNodes limits the size of a cluster, because every pair of nodes keeps eight connections open.
const MaxNodes = 15

// ParsePeers parses a list of the form "1=host:port,2=host:port".
func ParsePeers(list string) (Peers, error) {
	peers := Peers{}
	for entry := range strings.SplitSeq(list, ",") {
		name, address, ok := strings.Cut(entry, "=")
		name = strings.TrimSpace(name)
		address = strings.TrimSpace(address)
		if !ok {
			return nil, fmt.Errorf("%q must have the form 1=host:port", entry)
		}

		id, err := ParseNode(name)
		if err != nil {
			return nil, fmt.Errorf("node %q %w", name, err)
		}
		if err := CheckAddress(address); err != nil {
			return nil, fmt.Errorf("address %q of node %d %w", address, id, err)
		}

		for _, other := range peers.IDs() {
			if other == id || SameAddress(peers[other], address) {
				return nil, fmt.Errorf("%q and %d=%s: IDs and addresses must be unique", entry, other, peers[other])
			}
		}
		peers[id] = address
	}

	if len(peers) > MaxNodes {
		return nil, fmt.Errorf("%d nodes are too many: a cluster has at most %d", len(peers), MaxNodes)
	}
	return peers, nil
}

// ParseNode parses a node ID.
func ParseNode(value string) (topology.NodeID, error) {
	id, err := strconv.ParseUint(value, 10, 16)
	if err != nil || id == 0 {
		return 0, errors.New("must be a whole number from 1 to 65535")
	}
	return topology.NodeID(id), nil
}

// String returns the list in the form that ParsePeers accepts, sorted by ID.
func (p Peers) String() string {
	var entries []string
	for _, id := range p.IDs() {
		entries = append(entries, fmt.Sprintf("%d=%s", id, p[id]))
	}
	return strings.Join(entries, ",")
}

// IDs returns the node IDs in ascending order.
func (p Peers) IDs() []topology.NodeID { return slices.Sorted(maps.Keys(p)) }

// MarshalText implements encoding.TextMarshaler.
func (p Peers) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *Peers) UnmarshalText(text []byte) (err error) {
	*p, err = ParsePeers(string(text))
	return err
}

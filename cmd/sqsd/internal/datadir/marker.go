package datadir

import (
	"errors"
	"fmt"
	"slices"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/node"
	"sqsd/node/cluster"
)

const (
	markerName = "sqsd.json"
	// markerFormat is the version of the layout of a data directory: this file, "log" and "state".
	markerFormat = 1
)

// DefaultShards is the number of shards of a new data directory.
const DefaultShards = 8

// Marker is the content of sqsd.json, which identifies the owner of a data directory.
type Marker struct {
	Format int         `json:"format"`
	Node   node.NodeID `json:"node"`
	Shards int         `json:"shards"`
	// Cluster is absent for a single-node server.
	Cluster cluster.ID `json:"cluster,omitzero"`
	// BootstrapMembers are the nodes that bootstrapped the cluster or single-node server. It is empty if this node joined later.
	BootstrapMembers []node.NodeID `json:"founders,omitempty"`
	// Peers are the peer addresses that were known when the marker was written.
	Peers cluster.Peers `json:"peers,omitempty"`
	// FormerIDs are the IDs that this node had before it lost its data.
	FormerIDs []node.NodeID `json:"was,omitempty"`
	// Predecessors are the members that had this node's address when it joined.
	Predecessors []node.NodeID `json:"before,omitempty"`
	// KeepQuarantine means that the quarantined data may hold messages that no other node has.
	KeepQuarantine bool `json:"keepSetAside,omitzero"`
}

// newMarker returns the marker of a single-node server or a bootstrap member.
func newMarker(c Claim) Marker {
	m := Marker{Format: markerFormat, Node: c.Node, Shards: c.Shards, Peers: c.Peers}
	if m.Node == 0 {
		m.Node = 1
	}
	if m.Shards == 0 {
		m.Shards = DefaultShards
	}
	m.BootstrapMembers = []node.NodeID{m.Node}
	if len(c.Peers) > 0 {
		m.BootstrapMembers, m.Cluster = c.Peers.IDs(), cluster.New(c.Peers, m.Shards)
	}
	return m
}

// Joined reports whether the node joined an existing cluster.
func (m Marker) Joined() bool { return len(m.BootstrapMembers) == 0 }

// is says that the node has a number, or had it.
func (m Marker) is(id node.NodeID) bool { return m.Node == id || slices.Contains(m.FormerIDs, id) }

// ErrCorrupt means that the marker is corrupt. Its text follows the file name.
var ErrCorrupt = errors.New("is corrupt")

// parseMarker reads a marker.
func parseMarker(data []byte) (Marker, error) {
	var m Marker
	if err := json.Unmarshal(data, &m, json.RejectUnknownMembers(false)); err != nil {
		return m, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	if m.Format > markerFormat {
		return m, fmt.Errorf("has format %d, but this sqsd supports formats up to %d: use a newer version", m.Format, markerFormat)
	}
	if m.Format < 1 || m.Node == 0 || m.Shards < 1 || m.Shards > cluster.MaxShards {
		return m, fmt.Errorf("%w: format %d, node %d, shards %d", ErrCorrupt, m.Format, m.Node, m.Shards)
	}
	if alone := m.Cluster == (cluster.ID{}); alone && m.Joined() || !m.Joined() && !slices.Contains(m.BootstrapMembers, m.Node) {
		return m, fmt.Errorf("%w: node %d, cluster %v, bootstrap members %d", ErrCorrupt, m.Node, m.Cluster, m.BootstrapMembers)
	}
	return m, nil
}

func (m Marker) encode() ([]byte, error) {
	data, err := json.Marshal(m, jsontext.WithIndent("  "))
	return append(data, '\n'), err
}

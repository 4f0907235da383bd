package datadir

import (
	"errors"
	"fmt"
	"slices"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/cmd/sqsd/internal/cluster"
	"sqsd/node"
)

const (
	markerName = "sqsd.json"
	// markerFormat is the version of the layout of a data directory: this file, "log" and "state".
	markerFormat = 1
)

// DefaultShards is the number of shards of a new data directory.
const DefaultShards = 8

// Marker is the file that says whose data a directory holds. It is written when the directory is created.
type Marker struct {
	Format int         `json:"format"`
	Node   node.NodeID `json:"node"`
	Shards int         `json:"shards"`
	// Cluster is absent for a node alone.
	Cluster cluster.ID `json:"cluster,omitzero"`
	// Founders are the nodes that the cluster, or the node alone, started with; none if this node joined it.
	Founders []node.NodeID `json:"founders,omitempty"`
	// Peers are nodes of the cluster and where they were when this was written.
	Peers cluster.Peers `json:"peers,omitempty"`
	// Was are the numbers that this node had before, with data that it has no more.
	Was []node.NodeID `json:"was,omitempty"`
	// Before are nodes that were at this node's address when it joined.
	Before []node.NodeID `json:"before,omitempty"`
	// KeepAside says that what was set aside has messages that no other node has.
	KeepAside bool `json:"keepSetAside,omitzero"`
}

// newMarker is the marker of the directory of a node that starts alone or with a cluster.
func newMarker(c Claim) Marker {
	m := Marker{Format: markerFormat, Node: c.Node, Shards: c.Shards, Peers: c.Peers}
	if m.Node == 0 {
		m.Node = 1
	}
	if m.Shards == 0 {
		m.Shards = DefaultShards
	}
	m.Founders = []node.NodeID{m.Node}
	if len(c.Peers) > 0 {
		m.Founders, m.Cluster = c.Peers.IDs(), cluster.New(c.Peers, m.Shards)
	}
	return m
}

// Joined says that the node came to a cluster that existed.
func (m Marker) Joined() bool { return len(m.Founders) == 0 }

// is says that the node has a number, or had it.
func (m Marker) is(id node.NodeID) bool { return m.Node == id || slices.Contains(m.Was, id) }

// ErrDamaged is said of a file of the data directory.
var ErrDamaged = errors.New("is corrupt")

// parseMarker reads a marker.
func parseMarker(data []byte) (Marker, error) {
	var m Marker
	if err := json.Unmarshal(data, &m, json.RejectUnknownMembers(false)); err != nil {
		return m, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if m.Format > markerFormat {
		return m, fmt.Errorf("has format %d, but this sqsd supports formats up to %d: use a newer version", m.Format, markerFormat)
	}
	if m.Format < 1 || m.Node == 0 || m.Shards < 1 || m.Shards > cluster.MaxShards {
		return m, fmt.Errorf("%w: format %d, node %d, shards %d", ErrDamaged, m.Format, m.Node, m.Shards)
	}
	if alone := m.Cluster == (cluster.ID{}); alone && m.Joined() || !m.Joined() && !slices.Contains(m.Founders, m.Node) {
		return m, fmt.Errorf("%w: node %d, cluster %v, bootstrap members %d", ErrDamaged, m.Node, m.Cluster, m.Founders)
	}
	return m, nil
}

func (m Marker) encode() ([]byte, error) {
	data, err := json.Marshal(m, jsontext.WithIndent("  "))
	return append(data, '\n'), err
}

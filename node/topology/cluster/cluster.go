package cluster

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"

	"sqsd/node/topology"
)

// ID identifies a cluster. Nodes connect only if their IDs are equal. It is zero for a single-node server.
//
// The first half is random, and the second derives from the bootstrap settings. Releases up to 0.3.0 derived both halves.
type ID [16]byte

const randomBytes = len(ID{}) / 2

// MaxShards bounds the shards of a cluster.
const MaxShards = topology.MaxShards

// New derives an ID from a cluster's bootstrap members and its initial number of shards. See [ID.Unique].
func New(bootstrap Peers, shards int) ID {
	sum := sha256.Sum256(fmt.Appendf(nil, "sqsd cluster 1\nshards %d\npeers %s\n", shards, bootstrap))
	return ID(sum[:16])
}

// Unique returns a new ID for a cluster with the same bootstrap settings. Reads from random must not fail.
func (id ID) Unique(random io.Reader) ID {
	_, _ = io.ReadFull(random, id[:randomBytes])
	id[randomBytes-1] |= 1 // never provisional
	return id
}

// Lineage identifies a server or cluster in its backups. It begins the ID, and stays when a single-node server grows into a cluster. It is
// zero for a single-node server that release 0.8.0 or an earlier one has created.
type Lineage [randomBytes / 2]byte

// Lineage returns the lineage of a cluster.
func (id ID) Lineage() Lineage { return Lineage(id[:len(Lineage{})]) }

// NewServer returns what a new single-node server writes into its backups in place of a cluster ID: a lineage, and nothing else.
// Reads from random must not fail.
func NewServer(random io.Reader) ID { return ID{}.WithLineageOf(ID{}.Unique(random)) }

// IsCluster reports whether an ID is neither zero nor the result of [NewServer].
func (id ID) IsCluster() bool { return id != ID{}.WithLineageOf(id) }

// WithLineageOf replaces the lineage of an ID. The rest of the random half stays, so two copies of one server grow into different clusters.
func (id ID) WithLineageOf(other ID) ID {
	copy(id[:len(Lineage{})], other[:])
	return id
}

// Provisional returns the ID that bootstrap members announce until they have agreed on the random half.
func (id ID) Provisional() ID {
	clear(id[:randomBytes])
	return id
}

// IsProvisional reports whether an ID lacks its random half.
func (id ID) IsProvisional() bool { return id != ID{} && id == id.Provisional() }

// SameSettings reports whether two clusters were bootstrapped with the same members and shards.
func (id ID) SameSettings(other ID) bool { return id.Provisional() == other.Provisional() }

func (id ID) String() string { return hex.EncodeToString(id[:]) }

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *ID) UnmarshalText(text []byte) error {
	if len(text) != hex.EncodedLen(len(id)) {
		return errors.New("invalid cluster ID")
	}
	_, err := hex.Decode(id[:], text)
	return err
}

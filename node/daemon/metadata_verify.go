package daemon

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/salvage"
	"sqsd/node/store"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// The log store holds a copy of the metadata, which cannot be lost or rolled back apart from the data that it describes. The copy is
// therefore authoritative, and a start restores the file from it. The file stands alone only until the first start has opened the log.
//
// Invariant: a node acts on its metadata towards its peers and clients only once the copy is durable.

// MetadataEvidence is what a data directory shows about its owner.
type MetadataEvidence struct {
	File []byte      // the content of sqsd.json; empty if it is missing or unreadable
	Log  disk.Reader // the readable part of the log store; nil if there is none
	// LogErr is set if part of the log store is known to be lost.
	LogErr error
	// State, if set, opens the readable part of the state store. Only metadata without a copy needs it.
	State func() disk.Reader
	// Segments is set if the log store has segment files.
	Segments bool
}

// Resolve returns the directory's true metadata. defect says what is wrong with the file, if anything. err wraps [ErrMetadataCorrupt] if
// the evidence does not determine the metadata.
func (e MetadataEvidence) Resolve() (m Metadata, defect, err error) {
	file, defect := decodeMetadataFile(e.File)
	if defect != nil && !errors.Is(defect, ErrMetadataCorrupt) {
		return Metadata{}, nil, defect
	}

	m, err = readMetadataCopy(e.Log)
	switch {
	case err != nil: // opening the log reports any corruption in it
		m = file.Metadata
		err = defect
		if err == nil {
			err = e.checkShardCount(m)
		}
	case file.Checksum != "" && m.isForeign(file.Metadata): // either of the two may have been misplaced
		err = fmt.Errorf("%w: it belongs to node %d of cluster %v, but the log belongs to node %d of cluster %v", ErrMetadataCorrupt,
			file.Node, file.Cluster, m.Node, m.Cluster)
	default:
		m = m.withProgressOf(file.Metadata)
	}
	if err != nil {
		return Metadata{}, nil, err
	}

	if e.Segments {
		m.Format = max(m.Format, SegmentsMetadataFormat)
	}
	if defect == nil && !m.equal(file.Metadata) {
		defect = errors.New("sqsd.json is outdated or was edited: it does not match the log")
	}
	return m, defect, nil
}

// CheckStaged returns an error if staged metadata that an earlier process has left behind must be discarded, because it is corrupt or has
// been committed before. That is always safe: a node that still has to rejoin requests another ID.
func (e MetadataEvidence) CheckStaged(staged []byte) error {
	next, err := DecodeMetadata(staged)
	if errors.Is(err, ErrMetadataCorrupt) {
		return errors.New("it is corrupt")
	}
	if m, _, _ := e.Resolve(); err == nil && m.Joined() && m.Cluster == next.Cluster && m.hasBeen(next.Node) {
		return fmt.Errorf("this node has already joined as node %d", next.Node)
	}
	return nil
}

func readMetadataCopy(log disk.Reader) (Metadata, error) {
	if log == nil {
		return Metadata{}, disk.ErrNotFound
	}
	data, err := log.Get([]byte(store.MetadataKey))
	if err != nil {
		return Metadata{}, err
	}
	return DecodeMetadata(data)
}

// checkShardCount verifies metadata that has no copy yet. A wrong count would hide queues, and the copy would make it permanent.
func (e MetadataEvidence) checkShardCount(m Metadata) error {
	if !e.HasAllShards() {
		return nil
	}
	if r := e.InitialShards(m.Cluster == cluster.ID{}); m.Shards < r.Min || m.Shards > r.Max {
		return fmt.Errorf("%w: it has %d shards, but the data was created with %v", ErrMetadataCorrupt, m.Shards, r)
	}
	return nil
}

// HasAllShards reports whether the log is intact, and the first start has run long enough to create all initial shards in it.
func (e MetadataEvidence) HasAllShards() bool {
	if e.Log == nil || e.LogErr != nil {
		return false
	}
	for shard := topology.ShardID(0); store.HasShard(e.Log, shard); shard++ { // a cluster node may have entries of only some
		if l, _, err := store.OpenLog(shard, e.Log, 0, codec.NextFormat); err == nil && l.Last() > 1 {
			return true
		}
	}
	return false
}

// InitialShards is [salvage.InitialShards] for this directory. It is an estimate unless [MetadataEvidence.HasAllShards] is true.
func (e MetadataEvidence) InitialShards(alone bool) salvage.ShardRange {
	c := salvage.Copy{Log: salvage.Unreadable{}, State: salvage.Unreadable{}}
	if e.Log != nil {
		c.Log = e.Log
	}
	if e.State != nil {
		c.State = e.State()
	}
	return salvage.InitialShards(c, alone)
}

func (m Metadata) equal(other Metadata) bool { return bytes.Equal(m.Encode(), other.Encode()) }

func (m Metadata) hasBeen(id topology.NodeID) bool {
	return id == m.Node || slices.Contains(m.FormerIDs, id)
}

func (m Metadata) hasFinalCluster() bool { return m.Cluster != cluster.ID{} && !m.Provisional }

// isForeign reports whether file can be neither an earlier nor a later version of this directory's metadata.
func (m Metadata) isForeign(file Metadata) bool {
	if !m.hasBeen(file.Node) {
		return true
	}
	return file.Node == m.Node && m.hasFinalCluster() && file.hasFinalCluster() && file.Cluster != m.Cluster
}

// withProgressOf adds the changes that only the file has, as after a rollback to a release that does not update the copy. Every change of
// the metadata is irreversible, so a stale file adds nothing.
func (m Metadata) withProgressOf(file Metadata) Metadata {
	if file.Node != m.Node || file.Shards != m.Shards || !slices.Equal(file.BootstrapMembers, m.BootstrapMembers) {
		return m
	}

	if !m.hasFinalCluster() && file.hasFinalCluster() {
		m.Cluster = file.Cluster
		m.Peers = file.Peers
		m.Provisional = false
	}

	m.Format = max(m.Format, file.Format)
	m.Existing = cmp.Or(m.Existing, file.Existing)
	m.Contacts = file.Contacts // they are hints for when the log is damaged, and a running node refreshes them
	m.KeepQuarantine = m.KeepQuarantine || file.KeepQuarantine
	m.Leaving = m.Leaving || file.Leaving
	return m
}

// restoreMetadata rewrites a metadata file that is corrupt, stale or missing.
func (d *Daemon) restoreMetadata() error {
	return d.dir.Inspect(func(e MetadataEvidence) error {
		m, defect, err := e.Resolve()
		if defect == nil {
			return err
		}
		d.cfg.Logger.Warn("restoring sqsd.json from its copy in the log", "reason", defect)
		return d.dir.UpdateMetadata(m)
	})
}

// saveMetadataCopy brings the copy up to date at a start. It must follow the identity record, which is only created in an empty log store.
func (d *Daemon) saveMetadataCopy() error {
	switch copied, err := readMetadataCopy(d.disk.Log(func(func()) {})); {
	case errors.Is(err, disk.ErrNotFound):
	case err != nil:
		return err
	case copied.equal(d.Metadata):
		return nil
	case !copied.withProgressOf(d.Metadata).equal(d.Metadata):
		return fmt.Errorf("%w: sqsd.json differs from its copy in the log, which was unreadable a moment ago", disk.ErrCorrupt)
	}
	return d.updateMetadata(func(*Metadata) {})
}

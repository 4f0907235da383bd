package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"sqsd/node/disk"
	"sqsd/node/peers"
	"sqsd/node/store"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// Metadata is the node metadata, which identifies the owner of a data directory. It is the content of sqsd.json.
//
// Under one node ID, the metadata only moves forward. [Daemon.Rejoin] replaces it with that of a member with a new ID:
//
//	bootstrap --> Provisional --finds a running cluster--> Existing --> rejoin
//	                   |                                      ^
//	            agrees on an ID                               | before it is admitted
//	                   v                                      |
//	join, rejoin --> member ----------------------------------+
//	                   |--needs space for a snapshot--> Leaving --> rejoin
//	                   +--is fenced, or its data is corrupt--> rejoin
//
// A rejoin quarantines the old data. The first row that applies says when that is deleted:
//
//	EmptyQuarantine  at the next start
//	KeepQuarantine   only by an operator; a recovery or a fork can set this later
//	HandedOver       once running replicas have its committed entries
//	none of them     once every shard has also had a quorum without it; see quarantine.go
type Metadata struct {
	Format int             `json:"format"`
	Node   topology.NodeID `json:"node"`
	Shards int             `json:"shards"`
	// Cluster is absent for a single-node server.
	Cluster cluster.ID `json:"cluster,omitzero"`
	// Server stands for Cluster in the backups of a single-node server; see [cluster.NewServer].
	Server cluster.ID `json:"server,omitzero"`
	// Provisional means that the bootstrap members have not agreed on an ID yet, and Cluster only stands for their settings.
	Provisional bool `json:"provisional,omitzero"`
	// Existing is the cluster that this bootstrap member has found running, and has to join.
	Existing *peers.Existing `json:"existing,omitzero"`
	// BootstrapMembers are the nodes that bootstrapped the cluster or single-node server. It is empty if this node joined later.
	BootstrapMembers []topology.NodeID `json:"founders,omitempty"`
	// Peers are the peer addresses that were known when the metadata was written.
	Peers cluster.Peers `json:"peers,omitempty"`
	// Contacts are the addresses of current peers that Peers lacks. A node whose log is unreadable needs them to rejoin.
	Contacts []string `json:"contacts,omitempty"`
	// FormerIDs are the IDs that this node had before it lost its data.
	FormerIDs []topology.NodeID `json:"was,omitempty"`
	// Predecessors are the members that had this node's address when it joined.
	Predecessors []topology.NodeID `json:"before,omitempty"`
	// QuarantineOf is the ID under which the node wrote its quarantined data. It is 0 if that is unknown: the old metadata was corrupt, or a
	// release up to 0.3.0 quarantined the data.
	QuarantineOf topology.NodeID `json:"setAsideOf,omitzero"`
	// HandedOver means that the node had left all its shards before the quarantine, so that their other replicas had all of the data.
	HandedOver bool `json:"handedOver,omitzero"`
	// EmptyQuarantine means that the quarantined directory never took part in a cluster, and holds no data.
	EmptyQuarantine bool `json:"emptySetAside,omitzero"`
	// KeepQuarantine means that the quarantined data may hold messages that no other node has.
	KeepQuarantine bool `json:"keepSetAside,omitzero"`
	// Leaving means that the node has begun to leave the cluster in order to rejoin it with an empty directory.
	Leaving bool `json:"leaving,omitzero"`
}

// Joined reports whether the node joined an existing cluster.
func (m Metadata) Joined() bool { return len(m.BootstrapMembers) == 0 }

// BootstrapMetadata returns the metadata of a bootstrap member, or of a single-node server if there are no peers.
func BootstrapMetadata(id topology.NodeID, shards int, bootstrap cluster.Peers) Metadata {
	m := Metadata{Format: firstMetadataFormat, Node: id, Shards: shards, Peers: bootstrap, BootstrapMembers: []topology.NodeID{id}}
	if len(bootstrap) > 0 {
		m.BootstrapMembers = bootstrap.IDs()
		m.Cluster = cluster.New(bootstrap, shards)
		m.Provisional = true
	}
	return m
}

// storedMetadata is the metadata as it is on the disk. It serializes updates, so that one does not undo another.
type storedMetadata struct {
	mu       sync.Mutex
	metadata Metadata
	copied   Metadata // the latest version that was sent to the log store
}

func (s *storedMetadata) get() Metadata {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.metadata
}

func (s *storedMetadata) update(dir Directory, change func(*Metadata)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.metadata
	change(&next)
	if err := dir.UpdateMetadata(next); err != nil {
		return err
	}
	s.metadata = next
	return nil
}

func (s *storedMetadata) updateCopy(log disk.Store, change func(*Metadata), done func(error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.copied)
	var b disk.Batch
	b.Set([]byte(store.MetadataKey), s.copied.Encode())
	log.Sync(&b, done)
}

// updateMetadata durably changes the copy in the log store, and then the file. See metadata_verify.go.
func (d *Daemon) updateMetadata(change func(*Metadata)) error {
	synced := task.NewMailbox[error](d.rt)
	d.stored.updateCopy(d.disk.Log(func(complete func()) { complete() }), change, func(err error) { synced.Put(err) })
	if err, _ := synced.Take(context.Background()); err != nil {
		err = fmt.Errorf("write the copy of sqsd.json: %w", err)
		d.cfg.Fail(err)
		return err
	}
	return d.stored.update(d.dir, change)
}

// ErrNew means that the directory is new, and that the node must obtain an ID from its cluster first.
var ErrNew = errors.New("is new")

// Directory is the node's data directory.
type Directory interface {
	// Claim returns the metadata, which it first writes if the settings bootstrap a new cluster. If the metadata contradicts the settings, it
	// is returned with an error. The error wraps [ErrNew] if the node has to join.
	Claim() (Metadata, error)
	// UpdateMetadata durably replaces the metadata, and keeps the data.
	UpdateMetadata(Metadata) error
	// StageMetadata durably stages new metadata, which takes effect at CommitMetadata or the next start. Data that is still quarantined
	// from an earlier rejoin is kept under another name.
	StageMetadata(Metadata) error
	// CommitMetadata quarantines the directory's content and installs the staged metadata. The stores must be closed.
	CommitMetadata() error
	// DropQuarantine deletes the data that the latest rejoin has quarantined.
	DropQuarantine() error
	// KeepDiverged saves a diverged replica, as write produces it, until an operator deletes it.
	KeepDiverged(shard topology.ShardID, index uint64, write func(io.Writer) error) error
	// Kept names corrupt, diverged and quarantined data. It includes that of the latest rejoin only if withLatest is set.
	Kept(withLatest bool) []string
	// Inspect calls visit, unless the directory is new. The stores must be closed.
	Inspect(visit func(MetadataEvidence) error) error
	// CheckFiles returns an error if a file that the stores have open was deleted, replaced or truncated.
	CheckFiles() error
	// Quarantines returns the path of the data that the latest rejoin has quarantined, or "" if there is none, and the paths of all
	// quarantined data, including that of earlier rejoins.
	Quarantines() (latest string, all []string)
	// ReadQuarantine calls visit with the stores that the latest rejoin has quarantined. Corrupt records are absent from them.
	ReadQuarantine(visit func(log, state disk.Reader) error) error
}

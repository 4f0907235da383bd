// Package disk is a node's storage interface: two ordered key-value stores with atomic batches.
//
// The log store holds what raft must not lose (entries, term and vote), and every write is synced before it is acknowledged. The state
// store holds the queues. Its writes are visible immediately and become durable later, because the log replays what a crash loses.
//
// An implementation must guarantee that:
//   - A batch is atomic.
//   - After a crash, a store holds a prefix of its batches, in the order of the calls to Apply and Sync. The prefix includes the last batch
//     whose Sync completed.
//   - A read returns only bytes that were written. A checksum mismatch is reported as [ErrCorrupt].
//
// Package pebbledisk is the production implementation and memdisk backs test mode. The simulator has its own, with fault injection. Package
// disktest checks all three.
package disk

import "errors"

// Errors that a store returns. Any of them, except ErrNotFound, makes the replica that sees it stop.
var (
	// ErrNotFound says that Get found no value.
	ErrNotFound = errors.New("key not found")
	// ErrCorrupt says that a checksum did not match.
	ErrCorrupt = errors.New("corrupt data on disk")
	// ErrNoSpace says that the disk is full.
	ErrNoSpace = errors.New("no space on disk")
	// ErrIO says that the device failed.
	ErrIO = errors.New("disk i/o error")
)

// Disk is a node's storage as one shard sees it. Shards share the stores and prefix their keys.
type Disk struct {
	Log   Store
	State Store
}

// Reader reads a store at one instant.
type Reader interface {
	// Get returns the value of key, as a copy that the caller owns, or ErrNotFound.
	Get(key []byte) ([]byte, error)
	// Scan calls f with the keys in [lo, hi) in ascending order until f returns false. The slices are valid only
	// during the call.
	Scan(lo, hi []byte, f func(key, value []byte) bool) error
}

// Store is an ordered key-value store. It is used from one thread, like everything of a shard.
type Store interface {
	Reader
	// Apply writes b. Reads see it as soon as Apply returns; it is durable once a later Sync is.
	// The store takes what it needs of b before it returns.
	Apply(b *Batch) error
	// Sync writes b, which may be empty, and calls done once b and everything written before are durable.
	// done runs as an event of the calling shard, never inside Sync, in the order of the calls. Reads see b no later
	// than done runs; before that they may or may not. After an error the store acknowledges nothing more.
	// The store takes what it needs of b before it returns.
	Sync(b *Batch, done func(error))
	// Snapshot returns a view of the store as it is now, which later writes do not change.
	Snapshot() Snapshot
}

// Snapshot is a consistent view of a store. It must be closed.
type Snapshot interface {
	Reader
	Close() error
}

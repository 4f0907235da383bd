package pebbledisk

import (
	"cmp"
	"errors"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
)

// Settings configures a [Disk]. Only Dir is required.
type Settings struct {
	// Dir holds the directories "log" and "state"; it is created if absent.
	Dir string
	// FS is the file system, the operating system's if nil.
	FS vfs.FS
	// ReadOnly opens the stores to look at them, see Options.
	ReadOnly bool
	// CacheBytes is how much of the state is kept in memory, as it was read. The log is hardly ever read.
	CacheBytes int64
	// LogMemTableBytes and StateMemTableBytes are the sizes of memtables, see Options.
	LogMemTableBytes, StateMemTableBytes uint64
	// OnFail is told the first error of each store, see Options.
	OnFail func(error)
	// Logf receives rare events of interest to operators. It may be nil.
	Logf func(format string, args ...any)
	// OnLogSync is told how long each Sync of the log took, from the call to its completion. It may be nil.
	OnLogSync func(time.Duration)
}

// Disk is a node's disk: two stores that its shards share.
type Disk struct {
	log, state   *DB
	committer    *committer
	checkpointer *checkpointer
}

// OpenDisk opens or creates the stores under s.Dir.
func OpenDisk(s Settings) (*Disk, error) {
	options := func(dir string, memTable uint64) Options {
		return Options{
			Dir: filepath.Join(s.Dir, dir), FS: s.FS, ReadOnly: s.ReadOnly, MemTableBytes: memTable, OnFail: s.OnFail, Logf: s.Logf,
		}
	}
	log, err := Open(options("log", s.LogMemTableBytes), Log)
	if err != nil {
		return nil, err
	}
	// Pebble takes the memory of memtables from the cache. There are two most of the time: one is written, and one is flushed.
	cache := pebble.NewCache(s.CacheBytes + 2*int64(cmp.Or(s.StateMemTableBytes, defaultMemTableBytes)))
	defer cache.Unref() // the store holds it from here
	stateOptions := options("state", s.StateMemTableBytes)
	stateOptions.Cache = cache
	state, err := Open(stateOptions, State)
	if err != nil {
		return nil, errors.Join(err, log.Close())
	}
	onSync := s.OnLogSync
	if onSync == nil {
		onSync = func(time.Duration) {}
	}
	return &Disk{log: log, state: state, committer: newCommitter(log, onSync), checkpointer: newCheckpointer(state)}, nil
}

// Shard returns the disk as one shard sees it. post runs a function as an event of that shard: it may be called from
// any goroutine, keeps order, and does not wait for the function.
func (d *Disk) Shard(post func(func())) disk.Disk {
	return disk.Disk{
		Log:   &logStore{DB: d.log, committer: d.committer, post: post},
		State: &stateStore{DB: d.state, checkpointer: d.checkpointer, post: post},
	}
}

// Size is how many bytes both stores have on the disk. Pebble counts its newest log only when that is closed.
func (d *Disk) Size() uint64 {
	m := d.log.db.Metrics()
	return m.DiskSpaceUsage() - m.WAL.PhysicalSize + max(m.WAL.PhysicalSize, m.WAL.Size) + d.StateSize()
}

// StateSize is how many bytes the state has on the disk. Of the local value files Pebble 2.1.7 counts only what has come and gone since the
// store was opened.
func (d *Disk) StateSize() uint64 {
	m := d.state.db.Metrics()
	m.BlobFiles.Local.LiveSize = m.BlobFiles.LiveSize
	return m.DiskSpaceUsage()
}

// StateSizeOf is about how many bytes the keys of a range have there, with their values. It may cost some reads.
func (d *Disk) StateSizeOf(lo, hi []byte) (size uint64) {
	_ = guard(d.state.fail, func() (err error) {
		size, err = d.state.db.EstimateDiskUsage(lo, hi)
		return err
	})
	return size
}

// Close waits for the writes under way, posts their completions, and closes the stores. No call may follow.
func (d *Disk) Close() error {
	d.committer.close()
	d.checkpointer.close()
	return errors.Join(d.log.Close(), d.state.Close())
}

// logStore is a shard's handle on the log.
type logStore struct {
	*DB
	committer *committer
	post      func(func())
}

// Sync commits b and calls done as an event of the shard once it is durable.
func (s *logStore) Sync(b *disk.Batch, done func(error)) { s.committer.sync(b, s.post, done) }

// stateStore is a shard's handle on the state.
type stateStore struct {
	*DB
	checkpointer *checkpointer
	post         func(func())
}

// Sync writes b and calls done as an event of the shard once it is flushed.
func (s *stateStore) Sync(b *disk.Batch, done func(error)) { s.checkpointer.sync(b, s.post, done) }

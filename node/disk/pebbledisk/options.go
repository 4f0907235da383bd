package pebbledisk

import (
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Role says which of the two stores of package disk a DB is.
type Role uint8

// The roles.
const (
	// Log is the store with a write-ahead log: a synced batch costs one fdatasync.
	Log Role = iota + 1
	// State is the store without one: a synced batch costs a flush of the memtable.
	State
)

// Options configures a [DB]. Only Dir is required.
type Options struct {
	// Dir is the store's directory; it is created if absent.
	Dir string
	// FS is the file system, the operating system's if nil.
	FS vfs.FS
	// Cache is the block cache; Pebble makes a small one of its own if nil.
	Cache *pebble.Cache
	// ReadOnly opens the store without modifying it, even if it is corrupt.
	ReadOnly bool
	// MemTableBytes is the size of a memtable, defaultMemTableBytes if 0. Up to four exist at a time, then writes wait
	// for a flush.
	MemTableBytes uint64
	// OnFail is called once, with the error that stopped the store. It may be called from any goroutine and with locks
	// of the store held: it must return soon and not use the store. It may be nil.
	OnFail func(error)
	// Logf receives rare events of interest to operators. It may be nil.
	Logf func(format string, args ...any)
}

// defaultMemTableBytes suits a resident set of a few hundred megabytes. A larger log memtable lets more of the log be
// trimmed before it is flushed, a larger state memtable lets more messages be deleted before they are.
const defaultMemTableBytes = 32 << 20

const (
	// format is pinned: a newer Pebble must not silently make a directory unreadable to an older sqsd.
	format = pebble.FormatValueSeparation
	// maxMemTables bounds memory while a flush is slow.
	maxMemTables = 4
)

func (o *Options) pebble(role Role, fs *stopFS) *pebble.Options {
	p := &pebble.Options{
		FS:                          fs,
		ReadOnly:                    o.ReadOnly,
		DisableConsistencyCheck:     true, // a missing table is damage like other: it costs what was in it
		Cache:                       o.Cache,
		Logger:                      fs.fail,
		EventListener:               fs.fail.listener(),
		FormatMajorVersion:          format,
		MemTableSize:                o.MemTableBytes,
		MemTableStopWritesThreshold: maxMemTables,
		MaxOpenFiles:                512,
		// State checkpoints of many shards make many small tables. Reading through them is cheap with filters;
		// stopping writes until they are compacted is not.
		L0CompactionThreshold: 4,
		L0StopWritesThreshold: 1000,
	}
	p.Experimental.CompactionScheduler = newScheduler()
	if p.MemTableSize == 0 {
		p.MemTableSize = defaultMemTableBytes
	}
	// Before a compaction removes old tables it may write some ten of them anew, or all of the first level. On a small disk, which has
	// small memtables, that must be less.
	p.LBaseMaxBytes = min(2*int64(p.MemTableSize), 64<<20)
	p.TargetFileSizes[0] = min(int64(p.MemTableSize/16), 2<<20)
	if p.MemTableSize < defaultMemTableBytes {
		p.L0StopWritesThreshold = 2 * p.L0CompactionThreshold // that level is written anew as a whole
	}
	if o.FS == vfs.Default {
		p.WithFSDefaults() // reports slow operations
	}
	switch role {
	case Log:
		// Entries are trimmed soon after they are written; compressing them would be work for nothing.
		p.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionNone })
		if p.MemTableSize >= defaultMemTableBytes {
			// Each table has a sync of its own, beside those of the log. The state keeps small ones: by them it tells the size of a shard.
			p.TargetFileSizes[0], p.TargetFileSizes[1] = 16<<20, 2*p.TargetFileSizes[0]
		}
	case State:
		p.DisableWAL = true
		p.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionFastest })
		for i := range p.Levels {
			p.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
		}
	}
	return p
}

package pebbledisk

import (
	"cmp"
	"context"
	"math"
	"runtime"
	"time"

	"sqsd/node/disk"
	"sqsd/node/disk/internal/bodies"
)

// BodiesSuffix ends the names of the log segments that are linked into the state store's directory.
const BodiesSuffix = bodies.Suffix

const (
	// maxReferences keeps the index of linked bodies below 16 MiB.
	maxReferences = 1 << 17
	// bodiesPause separates the passes of reclaimBodies, each of which empties at most one file.
	bodiesPause = 20 * time.Millisecond
)

// rawDB is a DB as Pebble stores it, below package bodies.
type rawDB struct{ db *DB }

func (r rawDB) Get(key []byte) ([]byte, error) { return get(r.db.fail, r.db.db, key) }

func (r rawDB) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	return scan(r.db.fail, r.db.db, lo, hi, f)
}

func (r rawDB) Apply(b *disk.Batch) error { return r.db.apply(b) }

func (r rawDB) Snapshot() disk.Snapshot { return r.db.snapshot() }

// openBodies puts package bodies above a state store. A read-only store needs no index, and so opens even if that is corrupt.
func (db *DB) openBodies(o *Options) (err error) {
	dir := bodies.Directory{FS: db.fs, Path: db.dir}
	db.reader = bodies.Reader{Directory: dir, Raw: rawDB{db}}
	if db.readOnly {
		return nil
	}

	db.bodies, err = bodies.Open(bodies.Options{
		Directory: dir, Backend: rawDB{db}, Log: o.log, MaxReferences: maxReferences,
		Slack: int(cmp.Or(o.MemTableBytes, defaultMemTableBytes)), Wake: func() { wake(db.bodiesChanged) },
	})
	return err
}

// linkable returns the log if bodies can stay in it, and otherwise nil. A Pebble store has no files to link, and Windows can neither sync
// a directory nor remove a link to an open file.
func (l *LogDB) linkable() bodies.Log {
	if log, ok := l.engine.(bodies.Log); ok && runtime.GOOS != "windows" {
		return log
	}
	return nil
}

// runBodies reclaims the space of linked bodies, until ctx ends or the store fails.
func (r *reclaimer) runBodies(ctx context.Context) {
	for pause(ctx, bodiesPause) {
		if err := r.db.fail.GuardBlocking(r.db.reclaimBodies); err != nil {
			r.db.fail.Set(err) // as if a compaction had met it
			return
		}

		select {
		case <-r.db.bodiesChanged:
		case <-ctx.Done():
		}
	}
}

func (db *DB) reclaimBodies() error {
	needsSync, err := db.bodies.Reclaim(int(min(db.freeSpace(), math.MaxInt)))
	if err != nil || !needsSync {
		return err
	}
	return db.flush()
}

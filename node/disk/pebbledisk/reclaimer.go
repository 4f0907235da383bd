package pebbledisk

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"sqsd/node/disk"
)

// Pebble frees deleted data only as further writes push its tombstones down, and it values a range deletion without the blob files that
// hold the message bodies. The reclaimer therefore flushes the state store after deletions, and compacts the tombstones that are worth it.
// It finds them in the sstables, so a restart forgets nothing.

const (
	// reclaimInterval lets the deletions of a busy store share a pass.
	reclaimInterval = 20 * time.Second
	// trailingRounds follow the last deletion or compaction. They outlast blobRewriteAge, because Pebble has no timer for it.
	trailingRounds = int(blobRewriteAge/reclaimInterval) + 2
	// statsPause is how long to wait for the statistics of new sstables, which Pebble collects in the background without a notification.
	statsPause = 100 * time.Millisecond
)

type reclaimer struct {
	db       *DB
	minBytes uint64 // less garbage than this is left to Pebble
	cancel   context.CancelFunc
	running  sync.WaitGroup
}

func startReclaimer(db *DB, minBytes uint64) *reclaimer {
	ctx, cancel := context.WithCancel(context.Background())
	r := &reclaimer{db: db, minBytes: minBytes, cancel: cancel}
	if !db.readOnly {
		r.running.Go(func() { r.run(ctx) })
		r.running.Go(func() { r.runBodies(ctx) })
	}
	return r
}

func (r *reclaimer) close() {
	r.cancel()
	r.running.Wait()
}

// noteDeletions counts the deletions of an applied batch, and wakes the reclaimer if there are any.
func (db *DB) noteDeletions(b *disk.Batch) {
	var n uint64
	b.Each(func(kind disk.OpKind, _, _ []byte) {
		if kind != disk.OpSet {
			n++
		}
	})

	if n == 0 {
		return
	}
	db.deletions.Add(n)
	wake(db.deleted)
}

func wake(waiting chan<- struct{}) {
	select {
	case waiting <- struct{}{}:
	default:
	}
}

func (r *reclaimer) run(ctx context.Context) {
	for ctx.Err() == nil {
		for left := trailingRounds; left > 0 && pause(ctx, reclaimInterval); left-- {
			var found bool
			err := r.db.fail.GuardBlocking(func() (err error) {
				found, err = r.runPass(ctx)
				return err
			})
			if err == nil && found { // the store reports its own failures
				left = trailingRounds
			}
		}

		select {
		case <-r.db.deleted:
		case <-ctx.Done():
		}
	}
}

func pause(ctx context.Context, d time.Duration) (completed bool) {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// runPass moves tombstones down, level by level. It reports whether it found work, or may find some once a snapshot is closed.
func (r *reclaimer) runPass(ctx context.Context) (found bool, err error) {
	db := r.db
	if db.size() < r.minBytes {
		return false, nil
	}

	if err := r.flushDeletions(); err != nil {
		return false, err
	}

	// Closing the oldest snapshot makes Pebble look for work, such as blob files that are now old enough.
	if err := db.db.NewSnapshot().Close(); err != nil {
		return false, err
	}

	defer db.reclaiming.Store(false)
	for level := 0; level < bottomLevel && pause(ctx, statsPause); level++ {
		snapshots := db.db.Metrics().Snapshots
		tables, garbage, err := db.findGarbage()
		if isWorthwhile := found || garbage >= r.minBytes; err != nil || !isWorthwhile {
			return found || snapshots.Count > 0, err
		}

		found = true
		db.reclaiming.Store(true)
		err = db.compactLevel(ctx, level, db.freeSpace, func(t *pebble.SSTableInfo) bool {
			return tables[t.FileNum] && (snapshots.Count == 0 || t.LargestSeqNum < snapshots.EarliestSeqNum)
		})
		if err != nil {
			return true, err
		}
	}
	return found, nil
}

// flushDeletions flushes the memtable if its deletions may free enough. Flushing a trickle of them would only cause compactions.
func (r *reclaimer) flushDeletions() error {
	levels, err := r.db.db.SSTables()
	if err != nil {
		return err
	}

	var entryBytes uint64 // the highest mean of any sstable
	for _, t := range slices.Concat(levels...) {
		entryBytes = max(entryBytes, (t.TableStats.RawKeySize+t.TableStats.RawValueSize)/max(1, t.TableStats.NumEntries))
	}

	if r.db.rangeDeletions.Load() == 0 && r.db.deletions.Load()*entryBytes < r.minBytes {
		return nil
	}
	return r.db.flush()
}

// freeSpace returns the available bytes of the file system, which count as unlimited if it does not report them.
func (db *DB) freeSpace() uint64 {
	usage, err := db.fs.GetDiskUsage(db.dir)
	if err != nil {
		return math.MaxUint64
	}
	return usage.AvailBytes
}

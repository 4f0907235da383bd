package pebbledisk

import (
	"bytes"
	"context"
	"iter"

	"github.com/cockroachdb/pebble/v2"

	"sqsd/node/disk/pebbledisk/internal/workaround"
)

// bottomLevel is Pebble's last level, which has no tombstones to push down.
const bottomLevel = 6

// Compact reclaims the space of deleted keys in the state store, even where the reclaimer finds that too costly. A compaction writes
// its output before it deletes its input, so Compact handles a few sstables at a time, and skips those that might need over three quarters
// of the space that free reports. It must not run concurrently with Close.
func (d *Disk) Compact(ctx context.Context, free func() uint64) error {
	err := d.state.flush()
	for level := 0; level < bottomLevel && err == nil; level++ {
		err = d.state.compactLevel(ctx, level, free, func(*pebble.SSTableInfo) bool { return true })
	}
	return err
}

// compactLevel compacts the wanted sstables of a level into the lower levels, if space permits.
func (db *DB) compactLevel(ctx context.Context, level int, free func() uint64, wanted func(*pebble.SSTableInfo) bool) error {
	return db.fail.Guard(func() error {
		levels, err := db.db.SSTables()
		if err != nil {
			return workaround.MapError(err)
		}

		for i := range levels[level] {
			t := &levels[level][i]
			if !wanted(t) || compactionSpace(t, levels) > free()/4*3 {
				continue
			}
			// A single-key range keeps the compaction small: at each level, Pebble merges only the sstables that contain the key with
			// those that they overlap.
			key := t.Smallest.UserKey
			if err := db.db.Compact(ctx, key, successor(key), false); err != nil {
				return workaround.MapError(err)
			}
		}
		return nil
	})
}

// maxOverlap is the maximum number of sstables in the next level that one sstable overlaps. Pebble splits its output to maintain this.
const maxOverlap = 10

// compactionSpace estimates the temporary disk space, in bytes, that compacting t into the lower levels needs.
func compactionSpace(t *pebble.SSTableInfo, levels [][]pebble.SSTableInfo) uint64 {
	var size, deleted, largest uint64
	for other := range overlapping(t, levels) {
		size += other.Size
		largest = max(largest, other.Size)
		deleted += other.TableStats.PointDeletionsBytesEstimate + other.TableStats.RangeDeletionsBytesEstimate
	}
	return min(size-min(size, deleted), maxOverlap*largest)
}

// overlapping yields the sstables whose key ranges overlap that of t.
func overlapping(t *pebble.SSTableInfo, levels [][]pebble.SSTableInfo) iter.Seq[*pebble.SSTableInfo] {
	return func(yield func(*pebble.SSTableInfo) bool) {
		for _, level := range levels {
			for i := range level {
				other := &level[i]
				apart := bytes.Compare(other.Smallest.UserKey, t.Largest.UserKey) > 0 || bytes.Compare(t.Smallest.UserKey, other.Largest.UserKey) > 0
				if !apart && !yield(other) {
					return
				}
			}
		}
	}
}

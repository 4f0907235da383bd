package pebbledisk

import (
	"bytes"
	"context"
	"errors"
	"os"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
)

// Pebble's own estimates of what tombstones delete do not serve the reclaimer. They ignore data in the tombstone's level, are not updated
// when that data moves down, and omit the blob files of a deleted range.

// maxRewriteRatio is how many bytes of sstables are worth rewriting to free one byte.
const maxRewriteRatio = 4

// findGarbage returns the sstables whose tombstones are worth a compaction, and an estimate of the bytes that they would free.
func (db *DB) findGarbage() (tables map[pebble.TableNum]bool, total uint64, err error) {
	levels, err := db.db.SSTables()
	if err != nil {
		return nil, 0, err
	}

	tables = map[pebble.TableNum]bool{}
	for level := range bottomLevel {
		for i := range levels[level] {
			t := &levels[level][i]
			if t.TableStats.NumDeletions == 0 {
				continue
			}

			// A compaction rewrites t and what overlaps it, in its level and below. The sums include t itself.
			var rewritten, values, valueBytes uint64
			for other := range overlapping(t, levels[level:]) {
				rewritten += other.Size
				values += other.TableStats.NumEntries - other.TableStats.NumDeletions
				valueBytes += other.TableStats.RawValueSize // uncompressed, and including the values in blob files
			}

			garbage, err := db.sizeOfDeletedRanges(t)
			if err != nil {
				return nil, 0, err
			}

			// Assume that each tombstone also deletes one value of average size.
			garbage += valueBytes / max(1, values) * min(values, t.TableStats.NumDeletions)
			if garbage*maxRewriteRatio >= rewritten {
				tables[t.FileNum] = true
				total += garbage
			}
		}
	}

	return tables, total, nil
}

// sizeOfDeletedRanges estimates the disk usage of the ranges that t deletes.
func (db *DB) sizeOfDeletedRanges(t *pebble.SSTableInfo) (total uint64, err error) {
	var ranges []pebble.KeyRange
	err = db.readTable(db.tablePath(t), func(r *sstable.Reader) error {
		spans, err := r.NewRawRangeDelIter(context.Background(), sstable.NoFragmentTransforms, sstable.NoReadEnv)
		if err != nil || spans == nil {
			return err
		}
		defer spans.Close()

		span, err := spans.First()
		for ; span != nil; span, err = spans.Next() {
			// Expiry deletes many adjacent ranges, and each estimate counts whole blocks.
			if len(ranges) == 0 || !bytes.Equal(ranges[len(ranges)-1].End, span.Start) {
				ranges = append(ranges, pebble.KeyRange{Start: bytes.Clone(span.Start)})
			}
			ranges[len(ranges)-1].End = bytes.Clone(span.End)
		}
		return err
	})
	if err != nil && !errors.Is(err, os.ErrNotExist) { // a compaction may have replaced t
		return 0, err
	}

	for _, r := range ranges {
		size, err := db.db.EstimateDiskUsage(r.Start, r.End)
		if err != nil {
			return 0, err
		}
		total += size
	}
	return total, nil
}

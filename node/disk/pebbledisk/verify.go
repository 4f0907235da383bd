package pebbledisk

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"sqsd/node/disk/pebbledisk/internal/workaround"
)

// VerifyTables verifies the checksum of every block in every sstable. A scan is not enough: it skips deleted key ranges, whose corruption
// still stops the store once a compaction reads them. The store must be read-only, so that no sstable is deleted meanwhile.
func (db *DB) VerifyTables() error {
	if err := db.mismatchError(); err != nil {
		return err
	}
	return db.fail.Guard(func() error {
		levels, err := db.db.SSTables()
		if err != nil {
			return workaround.MapError(err)
		}

		for _, table := range slices.Concat(levels...) {
			path := db.tablePath(&table)
			if err := db.readTable(path, (*sstable.Reader).ValidateBlockChecksums); err != nil {
				return workaround.MapError(fmt.Errorf("%s: %w", path, err))
			}
		}
		return nil
	})
}

func (db *DB) tablePath(t *pebble.SSTableInfo) string {
	return db.fs.PathJoin(db.dir, t.BackingSSTNum.String()+workaround.TableSuffix)
}

// readTable opens an sstable without Pebble's caches.
func (db *DB) readTable(path string, read func(*sstable.Reader) error) error {
	f, err := db.fs.Open(path)
	if err != nil {
		return err
	}
	if f, err = workaround.VerifyBlocks(f, path); err != nil {
		return err
	}

	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	r, err := sstable.NewReader(context.Background(), readable, pebble.DefaultOptions().MakeReaderOptions())
	if err != nil {
		return errors.Join(err, f.Close())
	}

	return errors.Join(read(r), r.Close())
}

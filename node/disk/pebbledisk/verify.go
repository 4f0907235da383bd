package pebbledisk

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
)

// VerifyTables verifies the checksum of every block in every sstable. A scan is not enough: it skips deleted key ranges, whose corruption
// still stops the store once a compaction reads them. The store must be read-only, so that no sstable is deleted meanwhile.
func (db *DB) VerifyTables() error {
	if err := db.mismatchError(); err != nil {
		return err
	}
	return guard(db.fail, func() error {
		levels, err := db.db.SSTables()
		if err != nil {
			return mapError(err)
		}
		for _, table := range slices.Concat(levels...) {
			path := db.fs.PathJoin(db.dir, table.BackingSSTNum.String()+tableSuffix)
			if err := db.verifyTable(path); err != nil {
				return mapError(fmt.Errorf("%s: %w", path, err))
			}
		}
		return nil
	})
}

func (db *DB) verifyTable(path string) error {
	f, err := db.fs.Open(path)
	if err != nil {
		return err
	}
	if f, err = newBlockFile(f, path); err != nil {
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
	return errors.Join(r.ValidateBlockChecksums(), r.Close())
}

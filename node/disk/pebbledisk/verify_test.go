package pebbledisk

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
)

func TestVerifyTablesFindsCorruptionInAnyBlock(t *testing.T) {
	intact := writeReadable(t)
	verify := func(fs vfs.FS) error {
		db, err := Open(Options{Dir: "db", FS: fs, ReadOnly: true}, State)
		ok(t, err)
		defer db.Close()
		return db.VerifyTables()
	}
	ok(t, verify(intact))
	const steps = 40
	for _, table := range tablesOf(t, intact) {
		for step := range int64(steps + 1) {
			fs := vfs.NewMem()
			_, err := vfs.Clone(intact, fs, "db", "db")
			ok(t, err)
			flipIn(t, fs, "db", table, func(size int64) int64 { return (size - 1) * step / steps })
			if err := verify(fs); !errors.Is(err, disk.ErrCorrupt) {
				t.Errorf("a flipped bit at %d/%d of %s: got %v, want %v", step, steps, table, err, disk.ErrCorrupt)
			}
		}
	}
}

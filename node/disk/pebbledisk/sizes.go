package pebbledisk

import (
	"errors"
	"fmt"
	"io"
	"os"

	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk/internal/workaround"
)

// The checksums of an sstable or blob file do not cover its name, so Pebble would serve the content of another file in its place, or crash
// on it. The manifest records each file's size, which tells such files apart without reading them.

// findMismatched returns the files that are missing or have another size than the manifest says. The store must be read-only.
func (db *DB) findMismatched() (paths []string) {
	check := func(name string, size uint64) {
		path := db.fs.PathJoin(db.dir, name)
		info, err := db.fs.Stat(path)
		hasOtherSize := err == nil && uint64(info.Size()) != size
		if hasOtherSize || errors.Is(err, os.ErrNotExist) {
			paths = append(paths, path)
		}
	}

	version := db.db.DebugCurrentVersion()
	for _, level := range version.Levels {
		for table := range level.All() {
			check(table.TableBacking.DiskFileNum.String()+workaround.TableSuffix, table.TableBacking.Size)
		}
	}
	for blob := range version.BlobFiles.All() {
		check(blob.Physical.FileNum.String()+workaround.BlobSuffix, blob.Physical.Size)
	}

	return paths
}

func (db *DB) mismatchError() error {
	if db.mismatched == "" {
		return nil
	}
	return fmt.Errorf("%w: missing, truncated or replaced: %s", disk.ErrCorrupt, db.mismatched)
}

// checkSizes verifies a state store before it is opened for writing, when a compaction could already read a wrong file.
func checkSizes(o Options) error {
	o.ReadOnly = true
	o.OnFail = nil
	o.Logf = nil
	db, err := openLocked(o, State, io.NopCloser(nil), newFailure(&o))
	if errors.Is(err, disk.ErrCorrupt) {
		return nil // the store is new, or opening it reports the same
	}
	if err != nil {
		return err
	}

	return errors.Join(db.mismatchError(), db.Close())
}

package pebbledisk

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
)

func TestRangeDeletionsTriggerFlush(t *testing.T) {
	db, err := Open(Options{Dir: "state", FS: vfs.NewMem()}, State)
	ok(t, err)
	defer func() { ok(t, db.Close()) }()
	for i := 1; i <= maxRangeDeletions; i++ {
		var b disk.Batch
		b.DeleteRange(benchKey(2*i), benchKey(2*i+1))
		ok(t, db.Apply(&b))
		// The memtable has been rotated if a flush is pending or complete.
		m := db.db.Metrics()
		if replaced := m.MemTable.Count > 1 || m.Flush.Count > 0; replaced != (i == maxRangeDeletions) {
			t.Fatalf("after %d range deletions, memtable rotated: %t", i, replaced)
		}
	}
}

package pebbledisk

import (
	"errors"
	"runtime"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
)

// diskWithSnapshot returns a disk that must not fail, and a snapshot with the keys a and b.
func diskWithSnapshot(t *testing.T) (*Disk, disk.Snapshot) {
	fs := withPebbleLog(vfs.NewMem(), "disk/log")
	d, err := OpenDisk(Settings{Dir: "disk", FS: fs, OnFail: func(err error) { t.Errorf("the disk failed: %v", err) }})
	ok(t, err)
	var b disk.Batch
	b.Set([]byte("a"), nil)
	b.Set([]byte("b"), nil)
	ok(t, d.state.Commit(&b))
	return d, d.state.Snapshot()
}

func TestCallsAfterCloseFailWithoutBlamingTheDisk(t *testing.T) {
	for _, migrated := range []bool{false, true} {
		d, view := diskWithSnapshot(t)
		if migrated {
			ok(t, d.log.Migrate())
		}
		log, synced := d.TaskLog(func(f func()) { f() }), make(chan error)
		ok(t, d.Close())
		log.Sync(&disk.Batch{}, func(err error) { synced <- err })
		results := []error{<-synced, log.Apply(&disk.Batch{})}
		for _, r := range []disk.Reader{view, log} {
			_, err := r.Get([]byte("a"))
			results = append(results, err, r.Scan(nil, []byte("z"), nil))
		}
		for i, err := range results {
			if !errors.Is(err, errClosed) {
				t.Errorf("migrated %t: call %d returned %v", migrated, i, err)
			}
		}
		if size := d.Size() + d.StateSizeOf([]byte("a"), []byte("z")); size != 0 {
			t.Errorf("migrated %t: the size is %d", migrated, size)
		}
		ok(t, view.Close())
	}
}

func TestCloseInterruptsAScan(t *testing.T) {
	d, view := diskWithSnapshot(t)
	closed := make(chan error)
	err := view.Scan(nil, []byte("z"), func(key, _ []byte) bool {
		if string(key) != "a" {
			return false
		}
		go func() { closed <- d.Close() }()
		for _, err := view.Get(key); err == nil; _, err = view.Get(key) {
			runtime.Gosched()
		}
		return true
	})
	if ok(t, <-closed); !errors.Is(err, errClosed) {
		t.Errorf("the scan returned %v", err)
	}
}

package disk

import (
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

// mounted mounts a disk until the test ends, or skips the test where that is not allowed.
func mounted(t *testing.T, d *Disk, dir string) (unmount func()) {
	t.Helper()
	away, err := d.Mount(dir)
	if errors.Is(err, syscall.EPERM) || errors.Is(err, os.ErrNotExist) || errors.Is(err, os.ErrPermission) {
		t.Skipf("cannot mount FUSE: %v", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return func() {
		t.Helper()
		if err := away(); err != nil {
			t.Fatal(err)
		}
	}
}

// A real store loses power between its writes and syncs, and must recover all synced data.
func TestPebbleRecoversSyncedWrites(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	d, dir := New(1<<30), t.TempDir()
	last := byte(0)
	for range 20 {
		unmount := mounted(t, d, dir)
		db, err := pebble.Open(filepath.Join(dir, "db"), &pebble.Options{Logger: quiet{}})
		if err != nil {
			t.Fatal(err)
		}
		if last > 0 {
			value, closer, err := db.Get([]byte("last"))
			if err != nil || value[0] < last {
				t.Fatalf("%v, %v, want %d", value, err, last)
			}
			closer.Close()
		}
		for range 1 + random.IntN(5) {
			last++
			if err := db.Set([]byte("last"), []byte{last}, pebble.Sync); err != nil {
				t.Fatal(err)
			}
		}
		if random.IntN(3) == 0 {
			if err := db.Flush(); err != nil {
				t.Fatal(err)
			}
		}
		if err := db.Set([]byte("other"), nil, pebble.NoSync); err != nil {
			t.Fatal(err)
		}
		d.mu.Lock()
		left := d.root.copy() // excludes the writes of Close
		d.mu.Unlock()
		if err := db.Close(); err != nil {
			t.Fatal(err)
		}
		unmount()
		d.root = left
		d.LoseUnsynced(random)
	}
}

// copy returns a deep copy.
func (f *file) copy() *file {
	c := *f
	c.pages, c.unsynced = copyPages(f.pages), copyPages(f.unsynced)
	c.entries, c.syncedEntries = copyEntries(f.entries), copyEntries(f.syncedEntries)
	return &c
}

func copyPages(pages map[int64][]byte) map[int64][]byte {
	all := map[int64][]byte{}
	for number, page := range pages {
		all[number] = slices.Clone(page)
	}
	return all
}

func copyEntries(entries map[string]*file) map[string]*file {
	if entries == nil {
		return nil
	}
	all := map[string]*file{}
	for name, f := range entries {
		all[name] = f.copy()
	}
	return all
}

type quiet struct{}

func (quiet) Infof(string, ...any)  {}
func (quiet) Errorf(string, ...any) {}
func (quiet) Fatalf(string, ...any) {}

func TestFullDiskRejectsWritesAndSocketsWork(t *testing.T) {
	d, dir := New(1<<30), t.TempDir()
	defer mounted(t, d, dir)()
	d.SetFree(100 << 10)
	if err := os.WriteFile(filepath.Join(dir, "large"), make([]byte, 200<<10), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("writing more than fits: %v", err)
	}
	listener, err := net.Listen("unix", filepath.Join(dir, "s"))
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	conn, err := net.Dial("unix", filepath.Join(dir, "s"))
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
}

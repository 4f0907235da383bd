package pebbledisk

import (
	"encoding/binary"
	"math/rand/v2"
	"os"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
)

// smallFS is an in-memory file system with limited capacity. Writes beyond it fail with ENOSPC.
type smallFS struct {
	*vfs.MemFS
	free atomic.Int64
}

func (fs *smallFS) take(bytes int64) error {
	if fs.free.Add(-bytes) < 0 {
		fs.free.Add(bytes)
		return syscall.ENOSPC
	}
	return nil
}

func (fs *smallFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := fs.MemFS.Create(name, category)
	return &smallFile{f, fs}, err
}

func (fs *smallFS) Remove(name string) error {
	if info, err := fs.Stat(name); err == nil {
		fs.free.Add(info.Size())
	}
	return fs.MemFS.Remove(name)
}

func (fs *smallFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: uint64(fs.free.Load())}, nil
}

type smallFile struct {
	vfs.File
	fs *smallFS
}

func (f *smallFile) Write(p []byte) (int, error) {
	if err := f.fs.take(int64(len(p))); err != nil {
		return 0, &os.PathError{Op: "write", Err: err}
	}
	return f.File.Write(p)
}

func TestCompactOnLowDisk(t *testing.T) {
	if testing.Short() {
		t.Skip("compacts a large store")
	}
	const messages, size, freeBytes = 200_000, 400, 16 << 20
	fs := &smallFS{MemFS: vfs.NewMem()}
	const plenty = 1 << 40
	fs.free.Store(plenty)
	d, err := OpenDisk(Settings{Dir: "disk", FS: fs, CacheBytes: 1 << 20, StateMemTableBytes: 4 << 20})
	ok(t, err)
	key := func(i int) []byte { return binary.BigEndian.AppendUint64([]byte("message"), uint64(i)) }
	noise, value := rand.NewChaCha8([32]byte{}), make([]byte, size)
	for i := range messages {
		var b disk.Batch
		noise.Read(value)
		b.Set(key(i), value)
		ok(t, d.state.Apply(&b))
	}
	ok(t, d.state.Commit(&disk.Batch{}))
	ok(t, d.state.db.Compact(t.Context(), key(0), key(messages), false))
	for fs.free.Load() < plenty-messages*size*5/4 { // Pebble deletes obsolete sstables asynchronously
		runtime.Gosched()
	}
	fs.free.Store(freeBytes)
	var b disk.Batch
	for i := 0; i < messages; i += 2 {
		b.SingleDelete(key(i))
	}
	ok(t, d.state.Commit(&b))
	// Rewriting all live keys at once would need more than the free space.
	ok(t, d.Compact(t.Context(), func() uint64 { return uint64(fs.free.Load()) }))
	ok(t, d.Close())
}

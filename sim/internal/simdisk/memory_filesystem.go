package simdisk

import (
	"errors"
	"io"
	iofs "io/fs"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// files is one directory in memory, with the methods of vfs.FS that the segment log uses. Unlike vfs.MemFS, it crashes deterministically
// and tears writes.
type files struct {
	vfs.FS
	names, syncedNames map[string]*inode
	operationsLeft     int                               // until the process dies; negative for no limit
	onRead             func()                            // may be nil
	onLink             func(name string, n *inode) error // enters the name into the other directory
}

type inode struct {
	data, synced []byte
	dirty        []extent // where the two may differ
	older        []byte   // an earlier version of data
}

type extent struct{ from, to int }

func newFiles() *files {
	return &files{names: map[string]*inode{}, syncedNames: map[string]*inode{}, operationsLeft: -1}
}

func (fs *files) sortedNames() []string { return slices.Sorted(maps.Keys(fs.names)) }

// clone returns a copy of what a process sees, all of it durable.
func (fs *files) clone() *files {
	c := newFiles()
	for name, n := range fs.names { // order: any
		c.names[name] = &inode{older: n.older}
		c.names[name].set(n.data)
	}
	c.syncNames()
	return c
}

func (n *inode) set(data []byte) {
	n.data = slices.Clone(data)
	n.synced = slices.Clone(data)
	n.dirty = nil
}

func (fs *files) syncNames() { fs.syncedNames = maps.Clone(fs.names) }

func writeAt(data, p []byte, at int) []byte {
	data = append(data, make([]byte, max(0, at+len(p)-len(data)))...)
	copy(data[at:], p)
	return data
}

var errDied = errors.New("the process has died")

// mutate runs an operation unless the process has died.
func (fs *files) mutate(op func()) error {
	if fs.operationsLeft == 0 {
		return errDied
	}
	fs.operationsLeft--
	op()
	return nil
}

func (fs *files) PathJoin(parts ...string) string  { return parts[len(parts)-1] }
func (fs *files) PathDir(string) string            { return "" }
func (fs *files) List(string) ([]string, error)    { return fs.sortedNames(), nil }
func (fs *files) OpenDir(string) (vfs.File, error) { return &file{fs: fs}, nil }
func (fs *files) Remove(name string) error         { return fs.mutate(func() { delete(fs.names, name) }) }

func (fs *files) Stat(name string) (vfs.FileInfo, error) {
	return fileInfo{size: len(fs.names[name].data)}, nil
}

func (fs *files) Open(name string, _ ...vfs.OpenOption) (vfs.File, error) {
	if fs.names[name] == nil {
		return nil, iofs.ErrNotExist
	}
	return &file{fs: fs, inode: fs.names[name]}, nil
}

func (fs *files) OpenReadWrite(name string, _ vfs.DiskWriteCategory, _ ...vfs.OpenOption) (vfs.File, error) {
	if fs.names[name] == nil {
		if err := fs.mutate(func() { fs.names[name] = &inode{} }); err != nil {
			return nil, err
		}
	}
	return fs.Open(name)
}

func (fs *files) Link(from, to string) error { return fs.onLink(to, fs.names[from]) }

func (fs *files) Rename(from, to string) error {
	return fs.mutate(func() {
		fs.names[to] = fs.names[from]
		delete(fs.names, from)
	})
}

type fileInfo struct {
	vfs.FileInfo
	size int
}

func (i fileInfo) Size() int64 { return int64(i.size) }

// file is an open file, or the directory if it has no inode.
type file struct {
	vfs.File
	fs *files
	*inode
}

func (f *file) Close() error { return nil }
func (f *file) Fd() uintptr  { return vfs.InvalidFd }

func (f *file) ReadAt(p []byte, at int64) (int, error) {
	if f.fs.onRead != nil {
		f.fs.onRead()
	}
	n := copy(p, f.data[min(int(at), len(f.data)):])
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (f *file) WriteAt(p []byte, at int64) (int, error) {
	return len(p), f.fs.mutate(func() {
		f.data = writeAt(f.data, p, int(at))
		if e := (extent{int(at), int(at) + len(p)}); !slices.Contains(f.dirty, e) {
			f.dirty = append(f.dirty, e)
		}
	})
}

func (f *file) SyncData() error {
	return f.fs.mutate(func() {
		for _, e := range f.dirty {
			f.synced = writeAt(f.synced, f.data[e.from:e.to], e.from)
		}
		f.dirty = f.dirty[:0]
	})
}

// Sync syncs the directory.
func (f *file) Sync() error {
	return f.fs.mutate(f.fs.syncNames)
}

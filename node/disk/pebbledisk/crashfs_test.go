package pebbledisk

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// crashFS is an in-memory file system that tracks unsynced file data and directory entries. It numbers all mutating operations, so that a
// test can inject a crash or a device failure before any of them.
type crashFS struct {
	*vfs.MemFS

	mu      sync.Mutex
	root    *inode
	done    int      // number of operations so far
	recent  []string // the latest operations, for failure messages
	at      int      // onFault is called before the operation with this number, with mu held
	onFault func()

	// failure is the error that operations return, or nil while the device is healthy. ENOSPC affects only operations that need more
	// space, and half of the syncs.
	failure error
	rng     *rand.Rand // chooses the length of partial writes, and which syncs fail
}

func newCrashFS(seed uint64) *crashFS {
	return &crashFS{MemFS: vfs.NewMem(), root: newDir(), rng: rand.New(rand.NewPCG(seed, 1))}
}

// locked runs f with mu held, which excludes all file system operations.
func (fs *crashFS) locked(f func()) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f()
}

// keptOperations is the minimum number of recent operations that a failing test prints.
const keptOperations = 100

// begin records an operation and returns its injected error, if any. grows is set if the operation needs disk space. The caller holds mu.
func (fs *crashFS) begin(grows bool, format string, args ...any) error {
	if fs.done == fs.at && fs.onFault != nil {
		fs.onFault()
	}
	fs.done++
	if len(fs.recent) == 2*keptOperations {
		fs.recent = append(fs.recent[:0], fs.recent[keptOperations:]...)
	}
	what := fmt.Sprintf("%d: ", fs.done) + fmt.Sprintf(format, args...)
	if fs.failure == nil || (fs.failure == syscall.ENOSPC && !grows) {
		fs.recent = append(fs.recent, what)
		return nil
	}
	fs.recent = append(fs.recent, what+" fails")
	return &os.PathError{Op: "inject", Path: what, Err: fs.failure}
}

// find returns the parent directory and base name of path.
func (fs *crashFS) find(path string) (dir *inode, name string) {
	dir = fs.root
	parts := strings.Split(strings.Trim(path, "/"), "/")
	for _, part := range parts[:len(parts)-1] {
		if dir = dir.now[part]; dir == nil {
			return newDir(), ""
		}
	}
	return dir, parts[len(parts)-1]
}

// lookup returns the inode at path, or nil if there is none.
func (fs *crashFS) lookup(path string) *inode {
	if path == "." || path == "/" {
		return fs.root
	}
	dir, name := fs.find(path)
	return dir.now[name]
}

func (fs *crashFS) Create(path string, category vfs.DiskWriteCategory) (vfs.File, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if err := fs.begin(true, "create %s", path); err != nil {
		return nil, err
	}
	f, err := fs.MemFS.Create(path, category)
	if err != nil {
		return nil, err
	}
	n := &inode{}
	dir, name := fs.find(path)
	if dir.now[name] != nil { // replacing a file is not atomic: unlink, then create
		dir.enter(entry{name, nil})
	}
	dir.enter(entry{name, n})
	return &crashFile{File: f, fs: fs, inode: n, path: path}, nil
}

func (fs *crashFS) Open(path string, options ...vfs.OpenOption) (vfs.File, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f, err := fs.MemFS.Open(path, options...)
	if err != nil {
		return nil, err
	}
	return &crashFile{File: f, fs: fs, inode: fs.lookup(path), path: path}, nil
}

func (fs *crashFS) OpenDir(path string) (vfs.File, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f, err := fs.MemFS.OpenDir(path)
	if err != nil {
		return nil, err
	}
	return &crashFile{File: f, fs: fs, inode: fs.lookup(path), path: path}, nil
}

func (fs *crashFS) OpenReadWrite(path string, category vfs.DiskWriteCategory, _ ...vfs.OpenOption) (vfs.File, error) {
	var n *inode
	if fs.locked(func() { n = fs.lookup(path) }); n == nil {
		return fs.Create(path, category)
	}
	f, err := fs.MemFS.OpenReadWrite(path, category)
	if err != nil {
		return nil, err
	}
	return &crashFile{File: f, fs: fs, inode: n, path: path}, nil
}

func (fs *crashFS) Link(from, to string) error {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if err := fs.begin(true, "link %s to %s", from, to); err != nil {
		return err
	}
	if err := fs.MemFS.Link(from, to); err != nil {
		return err
	}
	n := fs.lookup(from)
	dir, name := fs.find(to)
	dir.enter(entry{name, n})
	return nil
}

func (fs *crashFS) Remove(path string) error {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if err := fs.begin(false, "remove %s", path); err != nil {
		return err
	}
	if err := fs.MemFS.Remove(path); err != nil {
		return err
	}
	dir, name := fs.find(path)
	dir.enter(entry{name, nil})
	return nil
}

func (fs *crashFS) RemoveAll(string) error { return errors.ErrUnsupported }

func (fs *crashFS) Rename(from, to string) error {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.rename(from, to)
}

func (fs *crashFS) rename(from, to string) error {
	if err := fs.begin(false, "rename %s to %s", from, to); err != nil {
		return err
	}
	if err := fs.MemFS.Rename(from, to); err != nil {
		return err
	}
	dir, old := fs.find(from)
	_, name := fs.find(to) // Pebble renames only within a directory
	dir.enter(entry{name, dir.now[old]}, entry{old, nil})
	return nil
}

func (fs *crashFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if err := fs.rename(from, to); err != nil {
		return nil, err
	}
	f, err := fs.MemFS.ReuseForWrite(to, to, category)
	if err != nil {
		return nil, err
	}
	return &crashFile{File: f, fs: fs, inode: fs.lookup(to), path: to}, nil
}

func (fs *crashFS) MkdirAll(path string, mode os.FileMode) error {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if fs.lookup(path) != nil {
		return nil
	}
	if err := fs.begin(true, "mkdir %s", path); err != nil {
		return err
	}
	if err := fs.MemFS.MkdirAll(path, mode); err != nil {
		return err
	}
	dir := fs.root
	for _, part := range strings.Split(path, "/") {
		if dir.now[part] == nil {
			dir.enter(entry{part, newDir()})
		}
		dir = dir.now[part]
	}
	return nil
}

// Lock creates the lock file if necessary. Locking an existing file succeeds on a full disk.
func (fs *crashFS) Lock(path string) (io.Closer, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	dir, name := fs.find(path)
	if err := fs.begin(dir.now[name] == nil, "lock %s", path); err != nil {
		return nil, err
	}
	if dir.now[name] == nil {
		dir.enter(entry{name, &inode{}})
	}
	return fs.MemFS.Lock(path)
}

// crashFile is an open file or directory.
type crashFile struct {
	vfs.File
	fs    *crashFS
	inode *inode
	path  string
	at    int // write offset
}

func (f *crashFile) Read(p []byte) (int, error) {
	if err := f.readable(); err != nil {
		return 0, err
	}
	return f.File.Read(p)
}

func (f *crashFile) ReadAt(p []byte, at int64) (int, error) {
	if err := f.readable(); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, at)
}

func (f *crashFile) readable() error {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	if f.fs.failure == syscall.EIO {
		return &os.PathError{Op: "read", Path: f.path, Err: syscall.EIO}
	}
	return nil
}

func (f *crashFile) Write(p []byte) (int, error) {
	n, err := f.WriteAt(p, int64(f.at))
	f.at += n
	return n, err
}

func (f *crashFile) WriteAt(p []byte, at int64) (int, error) {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	failed := f.fs.begin(int(at)+len(p) > f.inode.size, "write %s at %d, %d bytes", f.path, at, len(p))
	if failed != nil {
		p = p[:f.fs.rng.IntN(len(p)+1)] // a partial write
	}
	f.inode.write(int(at), p)
	if n, err := f.File.WriteAt(p, at); err != nil {
		return n, err
	}
	return len(p), failed
}

func (f *crashFile) Sync() error {
	f.fs.mu.Lock()
	defer f.fs.mu.Unlock()
	if err := f.fs.begin(f.fs.rng.IntN(2) == 0, "sync %s", f.path); err != nil {
		return err
	}
	f.inode.sync()
	return nil
}

func (f *crashFile) SyncData() error { return f.Sync() }

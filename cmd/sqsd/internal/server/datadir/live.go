package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk/pebbledisk"
)

// FS returns the file system through which the stores must access the directory for [Dir.CheckFiles] to cover them.
func (d *Dir) FS() vfs.FS { return d.live }

// CheckFiles implements daemon.Directory.
func (d *Dir) CheckFiles() error { return d.live.check() }

// liveFS remembers the files that the stores use, until the stores themselves remove them.
type liveFS struct {
	vfs.FS
	mu    sync.Mutex // never held during I/O, so that a check cannot delay a write
	files map[string]fs.FileInfo
}

func newLiveFS() *liveFS { return &liveFS{FS: vfs.Default, files: map[string]fs.FileInfo{}} }

// isWatched leaves out tables, blob files and linked bodies, whose number grows with the backlog. A start notices their loss.
func isWatched(name string) bool {
	return !slices.Contains([]string{".sst", ".blob", pebbledisk.BodiesSuffix}, filepath.Ext(name))
}

func (l *liveFS) watch(name string) {
	if !isWatched(name) {
		return
	}
	if info, err := os.Stat(name); err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.files[filepath.Clean(name)] = info
	}
}

func (l *liveFS) forget(names ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range names {
		delete(l.files, filepath.Clean(name))
	}
}

func (l *liveFS) check() error {
	l.mu.Lock()
	names := slices.Sorted(maps.Keys(l.files))
	l.mu.Unlock()
	for _, name := range names {
		if err := l.checkFile(name); err != nil {
			return err
		}
	}
	return nil
}

func (l *liveFS) checkFile(name string) error {
	l.mu.Lock()
	was := l.files[name]
	l.mu.Unlock()
	now, err := os.Stat(name)

	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case was == nil || l.files[name] != was: // a store or another check has changed the entry meanwhile
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s no longer exists", name)
	case err != nil: // not evidence of a loss
	case !os.SameFile(was, now):
		return fmt.Errorf("%s was replaced", name)
	case now.Size() < was.Size(): // the stores never truncate a file
		return fmt.Errorf("%s was truncated", name)
	default:
		l.files[name] = now
	}
	return nil
}

func (l *liveFS) Unwrap() vfs.FS { return l.FS }

func (l *liveFS) Lock(name string) (io.Closer, error) {
	defer l.watch(name)
	return l.FS.Lock(name)
}

func (l *liveFS) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	defer l.watch(name)
	return l.FS.Open(name, options...)
}

func (l *liveFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, options ...vfs.OpenOption) (vfs.File, error) {
	defer l.watch(name)
	return l.FS.OpenReadWrite(name, category, options...)
}

func (l *liveFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	l.forget(name)
	defer l.watch(name)
	return l.FS.Create(name, category)
}

func (l *liveFS) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	l.forget(from, to)
	defer l.watch(to)
	return l.FS.ReuseForWrite(from, to, category)
}

func (l *liveFS) Rename(from, to string) error {
	l.forget(from, to)
	defer l.watch(to)
	return l.FS.Rename(from, to)
}

func (l *liveFS) Remove(name string) error {
	l.forget(name)
	return l.FS.Remove(name)
}

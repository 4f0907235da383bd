package backupfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/gofrs/flock"

	"sqsd/cmd/internal/system"
	"sqsd/node/backup/repository"
	"sqsd/node/disk/pebbledisk"
)

// Directory is the path of a repository of incremental backups. It implements [repository.Storage].
type Directory string

// The operating system releases locks, so a killed process leaves none behind.
const (
	ownPrefix = ".sqsd-"                 // of locks and unfinished files, including those of full backups
	writeLock = ownPrefix + "write.lock" // held by the one process that adds or prunes
	readLock  = ownPrefix + "read.lock"  // shared by readers, and held exclusively while pruning
	// partialName is the file that is being written. The next writer replaces what a killed one has left.
	partialName = ownPrefix + "partial"

	lockRetryPause = 100 * time.Millisecond
	listAttempts   = 10
)

// ErrBeingRead means that a directory cannot be pruned now.
var ErrBeingRead = errors.New("nothing was pruned, because another command is reading these backups")

// Path returns the path of a file in the directory.
func (d Directory) Path(name string) string { return filepath.Join(string(d), name) }

// Update calls f as the only writer. It calls waiting if another one must finish first.
func (d Directory) Update(ctx context.Context, waiting func(), f func() error) error {
	lock := d.lock(writeLock, os.O_RDWR)
	defer lock.Close()

	isLocked, err := lock.TryLock()
	if err != nil {
		return fmt.Errorf("incremental backups need an existing, writable directory on a file system that supports locks: %w", err)
	}
	if !isLocked {
		waiting()
		if _, err := lock.TryLockContext(ctx, lockRetryPause); err != nil {
			return err
		}
	}
	return f()
}

// View calls f while nothing is pruned. Backups continue.
func (d Directory) View(ctx context.Context, f func() error) error {
	lock := d.lock(readLock, os.O_RDONLY)
	defer lock.Close()

	// A restore must also work from a read-only copy that lacks the lock file, or on a file system without locks.
	if isLocked, err := lock.TryRLock(); err == nil && !isLocked {
		if _, err := lock.TryRLockContext(ctx, lockRetryPause); err != nil {
			return err
		}
	}
	return f()
}

// Prune is [repository.Prune], within [Directory.Update]. It deletes a point only if all data of the retained ones is intact.
func (d Directory) Prune(keep repository.Retention) (done repository.Pruned, err error) {
	// Verification is slow, so it must neither lock out a restore, nor start while one would prevent the pruning anyway.
	if err := d.withoutReaders(func() error { return nil }); err != nil {
		return done, err
	}
	if err := repository.VerifyRetained(d, keep); err != nil {
		return done, fmt.Errorf("%w; nothing was pruned: run sqsd backups verify, and delete the restore points that are corrupt or "+
			"lack data. Keep one that is unreadable or has a newer format, because it may be a server's last: "+
			"make it readable, or use a newer sqsd", err)
	}

	err = d.withoutReaders(func() (err error) {
		done, err = repository.Prune(d, keep)
		return err
	})
	return done, err
}

// withoutReaders calls f while no [Directory.View] runs, or returns [ErrBeingRead].
func (d Directory) withoutReaders(f func() error) error {
	lock := d.lock(readLock, os.O_RDWR)
	defer lock.Close()

	if locked, err := lock.TryLock(); err != nil {
		return err
	} else if !locked {
		return ErrBeingRead
	}
	return f()
}

// create creates a private file. Root gives it to the owner of the directory, so that one run with sudo does not lock out the schedule.
// The file must be new, or a link could make root give away another one.
func (d Directory) create(name string) (*os.File, error) {
	file, err := os.OpenFile(d.Path(name), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil || os.Geteuid() != 0 {
		return file, err
	}
	if dir, err := os.Stat(string(d)); err == nil {
		_ = file.Chown(system.Owner(dir)) // network file systems may refuse, which must not prevent a backup
	}
	return file, nil
}

// lock returns the lock on a file, which it creates if necessary.
func (d Directory) lock(name string, mode int) *flock.Flock {
	if file, err := d.create(name); err == nil {
		file.Close()
	}
	return flock.New(d.Path(name), flock.SetFlag(mode|os.O_CREATE))
}

// List implements repository.Storage.
func (d Directory) List() (map[string]int64, error) { return d.list(os.ReadDir) }

// list must not miss a point that is being renamed, because its packs would be pruned.
func (d Directory) list(readDir func(string) ([]fs.DirEntry, error)) (sizes map[string]int64, err error) {
	for range listAttempts {
		var entries []fs.DirEntry
		for range 2 { // a pass that overlaps a rename may see neither name
			found, err := readDir(string(d))
			if err != nil {
				return nil, err
			}
			entries = slices.Concat(entries, found)
		}

		if sizes, err = d.sizes(entries); !errors.Is(err, fs.ErrNotExist) {
			return sizes, err
		}
	}
	return nil, fmt.Errorf("the files in %s keep changing, try again: %w", d, err)
}

// sizes fails with [fs.ErrNotExist] if an entry has vanished.
func (d Directory) sizes(entries []fs.DirEntry) (map[string]int64, error) {
	sizes := map[string]int64{}
	for _, e := range entries {
		if _, seen := sizes[e.Name()]; seen || strings.HasPrefix(e.Name(), ownPrefix) {
			continue
		}

		info, err := os.Stat(d.Path(e.Name()))
		if errors.Is(err, fs.ErrNotExist) {
			info, err = os.Lstat(d.Path(e.Name())) // a dangling link has not vanished
		}
		if err != nil {
			return nil, err
		}

		if info.Mode().IsRegular() {
			sizes[e.Name()] = info.Size()
		}
	}
	return sizes, nil
}

// ReadAt implements repository.Storage.
func (d Directory) ReadAt(name string, p []byte, offset int64) error {
	file, err := os.Open(d.Path(name))
	if err != nil {
		return err
	}
	defer file.Close()
	if _, err = file.ReadAt(p, offset); err == io.EOF {
		return errors.New("the file is truncated")
	}
	return err
}

// Write implements repository.Storage.
func (d Directory) Write(name string, data []byte) error {
	partial := d.Path(partialName)
	os.Remove(partial) // if this fails, so does the next step
	file, err := d.create(partialName)
	if err != nil {
		return err
	}

	_, err = file.Write(data)
	if err = errors.Join(err, file.Sync(), file.Close()); err == nil {
		err = os.Rename(partial, d.Path(name))
	}
	if err != nil {
		os.Remove(partial)
		return err
	}

	return pebbledisk.SyncDir(vfs.Default, string(d))
}

// Delete implements repository.Storage.
func (d Directory) Delete(names []string) error {
	for _, name := range names {
		if err := os.Remove(d.Path(name)); err != nil {
			return err
		}
	}
	return pebbledisk.SyncDir(vfs.Default, string(d))
}

package backupfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/cmd/internal/system"
	"sqsd/node/backup/repository"
	"sqsd/node/disk/pebbledisk"
)

// Directory is the path of a repository of incremental backups. It implements [repository.Storage].
type Directory string

// The operating system releases locks, so a killed process leaves none behind.
const (
	writeLock = ".sqsd-write.lock" // held by the one process that adds or prunes
	readLock  = ".sqsd-read.lock"  // shared by readers, and held exclusively while pruning
	// partialName is the file that is being written. The next writer replaces what a killed one has left.
	partialName = ".sqsd-partial"

	lockRetryPause = 100 * time.Millisecond
)

// ErrBeingRead means that a directory cannot be pruned now.
var ErrBeingRead = errors.New("nothing was pruned, because another command is reading these backups")

// Path returns the path of a file in the directory.
func (d Directory) Path(name string) string { return filepath.Join(string(d), name) }

// Update calls f as the only writer. It calls waiting if another one must finish first.
func (d Directory) Update(ctx context.Context, waiting func(), f func() error) error {
	file, err := os.OpenFile(d.Path(writeLock), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return fmt.Errorf("incremental backups need an existing, writable directory: %w", err)
	}
	defer file.Close()
	if err := lock(ctx, file, true, waiting); err != nil {
		return err
	}
	return f()
}

// View calls f while nothing is pruned. Backups continue.
func (d Directory) View(ctx context.Context, f func() error) error {
	// A restore must also work from a copy that lacks the lock file, or on a file system without locks. Nothing can be pruning those.
	if file, err := os.Open(d.Path(readLock)); err == nil {
		defer file.Close()
		if lock(ctx, file, false, func() {}) != nil && ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return f()
}

// Prune is [repository.Prune], within [Directory.Update].
func (d Directory) Prune(keep repository.Retention) (repository.Pruned, error) {
	file, err := os.OpenFile(d.Path(readLock), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return repository.Pruned{}, err
	}
	defer file.Close()
	if locked, err := system.TryLock(file, true); err != nil {
		return repository.Pruned{}, err
	} else if !locked {
		return repository.Pruned{}, ErrBeingRead
	}
	return repository.Prune(d, keep)
}

func lock(ctx context.Context, file *os.File, exclusive bool, waiting func()) error {
	for first := true; ; first = false {
		switch locked, err := system.TryLock(file, exclusive); {
		case err != nil:
			return fmt.Errorf("cannot lock %s: %w; use a file system that supports locks", file.Name(), err)
		case locked:
			return nil
		case first:
			waiting()
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(lockRetryPause):
		}
	}
}

// List implements repository.Storage.
func (d Directory) List() (map[string]int64, error) {
	entries, err := os.ReadDir(string(d))
	sizes := map[string]int64{}
	for _, e := range entries {
		if info, failed := os.Stat(d.Path(e.Name())); failed == nil {
			sizes[e.Name()] = info.Size()
		} else if !errors.Is(failed, fs.ErrNotExist) {
			return nil, failed
		}
	}
	return sizes, err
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
	file, err := os.OpenFile(partial, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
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

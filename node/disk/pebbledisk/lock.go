package pebbledisk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// lockName is the lock file in a store's directory. It matches Pebble's own name for that file.
const lockName = "LOCK"

// ErrLocked is returned by Open if another DB, in this or another process, has the directory open.
var ErrLocked = errors.New("directory is locked by another process")

// LockDir locks an existing directory. The error wraps [ErrLocked] only if the lock has another holder.
func LockDir(fs vfs.FS, dir string) (io.Closer, error) {
	name := fs.PathJoin(dir, lockName)
	lock, err := fs.Lock(name)
	if _, failedToCreate := errors.AsType[*os.PathError](err); err == nil || failedToCreate {
		return lock, err
	}

	// For a holder in this process, Pebble returns an error of its own.
	if errno, ok := errors.AsType[syscall.Errno](err); ok && !meansHeld(errno) {
		return nil, &os.PathError{Op: "lock", Path: name, Err: err}
	}
	return nil, fmt.Errorf("%w: %s (%v)", ErrLocked, dir, err)
}

func meansHeld(errno syscall.Errno) bool {
	const sharingViolation = 32 // on Windows, Pebble opens the file exclusively
	if runtime.GOOS == "windows" && errno == sharingViolation {
		return true
	}
	return errno == syscall.EAGAIN || errno == syscall.EACCES // POSIX allows both for F_SETLK
}

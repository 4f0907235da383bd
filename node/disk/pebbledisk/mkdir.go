package pebbledisk

import (
	"errors"
	"os"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk/internal/fsutil"
)

// MakeDir durably creates dir and its missing ancestors, syncing each parent before it creates the next level. It syncs the parent even if
// dir exists, because its creator may have crashed before the sync. New directories have mode 0700, since they will hold messages.
func MakeDir(fs vfs.FS, dir string) error {
	parent := fs.PathDir(dir)
	_, err := fs.Stat(dir)
	missing := errors.Is(err, os.ErrNotExist)
	if missing && parent != dir {
		if err := MakeDir(fs, parent); err != nil {
			return err
		}
	}

	if err := fs.MkdirAll(dir, 0o700); err != nil {
		return err
	}

	err = SyncDir(fs, parent)
	foreign := errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.EINVAL) // sqsd cannot have created dir in such a parent
	if foreign && !missing {
		return nil
	}
	return err
}

// IsDenied reports whether err comes from the host's permissions or limits, and so is no evidence of corruption.
func IsDenied(err error) bool { return fsutil.IsDenied(err) }

// SyncDir makes the entries of a directory durable.
func SyncDir(fs vfs.FS, dir string) error { return fsutil.SyncDir(fs, dir) }

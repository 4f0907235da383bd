package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// AddRemedy appends what the operator must change if the host keeps sqsd from using a data directory. It returns other errors unchanged.
func AddRemedy(err error) error {
	remedy := ""
	switch {
	case errors.Is(err, syscall.EROFS):
		remedy = "mount it read-write (under systemd, list it in ReadWritePaths), or choose another --data-dir"
	case errors.Is(err, fs.ErrPermission):
		remedy = "the data directory and all its files must belong to the user that runs sqsd"
		if uid := os.Geteuid(); uid >= 0 { // Windows has none
			remedy += fmt.Sprintf(" (UID %d)", uid)
		}
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		remedy = "free space or inodes on its file system, or enlarge it"
	case errors.Is(err, syscall.EMFILE):
		remedy = "raise the open file limit (ulimit -n, or LimitNOFILE under systemd)"
	case errors.Is(err, syscall.ENOLCK), errors.Is(err, errors.ErrUnsupported):
		remedy = "its file system must support file locks and syncs: choose a --data-dir on a local disk"
	default:
		return err
	}
	return fmt.Errorf("%w: %s", err, remedy)
}

// explainMkdir replaces the "file exists" that a dangling symbolic link causes, for example while its volume is not mounted.
func explainMkdir(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(err, fs.ErrExist) {
		if target, err := os.Readlink(failed.Path); err == nil {
			return fmt.Errorf("%s is a symbolic link to %s, which does not exist", failed.Path, target)
		}
	}
	return err
}

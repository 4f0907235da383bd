package pebbledisk

import (
	"errors"
	"io"
	"os"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

type unlockableFS struct {
	vfs.FS
	err error
}

func (fs unlockableFS) Lock(string) (io.Closer, error) { return nil, fs.err }

func TestOpenReturnsErrLockedOnlyIfLockIsHeld(t *testing.T) {
	for cause, isHeld := range map[error]bool{
		syscall.EAGAIN: true, syscall.EACCES: true, syscall.ENOLCK: false, syscall.ENOSYS: false,
		&os.PathError{Op: "open", Err: syscall.EACCES}: false, &os.PathError{Op: "open", Err: syscall.EROFS}: false,
	} {
		_, err := Open(Options{Dir: "db", FS: unlockableFS{vfs.NewMem(), cause}}, State)
		if errors.Is(err, ErrLocked) != isHeld || (!isHeld && !errors.Is(err, cause)) {
			t.Errorf("the lock fails with %v: Open returned %v", cause, err)
		}
	}
}

package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
)

func TestHostFaultsHaveRemedies(t *testing.T) {
	for cause, want := range map[syscall.Errno]string{
		syscall.EROFS: "read-write", syscall.EACCES: "must belong", syscall.ENOSPC: "free space", syscall.EDQUOT: "free space",
		syscall.EMFILE: "open file limit", syscall.ENOLCK: "file locks", syscall.ENOSYS: "file locks",
	} {
		err := AddRemedy(&fs.PathError{Op: "open", Path: "LOCK", Err: cause})
		if !errors.Is(err, cause) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %q, want the cause and %q", err, want)
		}
	}
}

func TestLockFileCreationErrorIsNotReportedAsInUse(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no EISDIR")
	}
	dir := t.TempDir()
	err := errors.Join(os.Mkdir(filepath.Join(dir, lockName), 0o700), os.WriteFile(filepath.Join(dir, metadataName), nil, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	for name, open := range map[string]func(string) (*Dir, error){"Open": Open, "OpenStopped": OpenStopped} {
		if _, err := open(dir); !errors.Is(err, syscall.EISDIR) || strings.Contains(err.Error(), "in use") {
			t.Errorf("%s returned %v", name, err)
		}
	}
}

func TestDanglingLinkIsReported(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("on Windows, creating a symbolic link needs a privilege")
	}
	link := filepath.Join(t.TempDir(), "data")
	if err := os.Symlink("unmounted/sqsd", link); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(link); err == nil || !strings.Contains(err.Error(), "link to unmounted/sqsd, which does not exist") {
		t.Errorf("Open returned %v", err)
	}
}

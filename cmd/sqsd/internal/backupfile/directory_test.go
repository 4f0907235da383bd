package backupfile

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"strings"
	"testing"

	"sqsd/cmd/internal/system"
	"sqsd/node/backup/repository"
)

func TestSecondWriterWaits(t *testing.T) {
	d := Directory(t.TempDir())
	ctx, giveUp := context.WithCancel(t.Context())
	err := d.Update(ctx, nil, func() error { return d.Update(ctx, giveUp, func() error { return nil }) })
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want a wait", err)
	}
}

func TestActiveReaderBlocksPruning(t *testing.T) {
	d := Directory(t.TempDir())
	prune := func() error {
		return d.Update(t.Context(), nil, func() error {
			_, err := d.Prune(repository.Retention{})
			return err
		})
	}
	for _, lockFile := range []string{"missing", "present"} {
		if during, after := d.View(t.Context(), prune), prune(); during != ErrBeingRead || after != nil {
			t.Errorf("with the lock file %s, during a read: %v; after it: %v", lockFile, during, after)
		}
	}
}

func TestPruneDoesNotAdviseDeletingAPointThatItSpares(t *testing.T) {
	d := Directory(t.TempDir())
	newer := repository.Magic + "999}"
	err := errors.Join(
		d.Write("00000001-20260101T000000Z.point", fmt.Appendf(nil, "%s\n%x\n", newer, sha256.Sum256([]byte(newer)))),
		d.Write("00000002-20260101T010000Z.point", nil), d.Write("00000003-20260101T020000Z.point", nil))
	if err == nil {
		_, err = d.Prune(repository.Retention{Last: 1})
	}
	if got := fmt.Sprint(err); !strings.Contains(got, "format 999") || !strings.Contains(got, "Keep one that") {
		t.Errorf("got %v", err)
	}
}

func TestListFindsAFileThatIsBeingRenamed(t *testing.T) {
	for _, missed := range []bool{false, true} {
		for renameAt := range 2 {
			d, pass := Directory(t.TempDir()), -1
			if err := os.WriteFile(d.Path("old"), []byte("x"), 0o600); err != nil {
				t.Fatal(err)
			}
			got, err := d.list(func(dir string) ([]fs.DirEntry, error) {
				entries, err := os.ReadDir(dir)
				if pass++; pass != renameAt {
					return entries, err
				} else if missed {
					entries = nil
				}
				return entries, os.Rename(d.Path("old"), d.Path("good"))
			})
			if err != nil || !maps.Equal(got, map[string]int64{"good": 1}) {
				t.Errorf("renamed in pass %d (missed: %v): got %v, %v", renameAt, missed, got, err)
			}
		}
	}
}

func TestListOmitsPartialFilesDirectoriesAndDanglingLinks(t *testing.T) {
	d := Directory(t.TempDir())
	if err := os.Symlink("gone", d.Path("latest")); err != nil {
		t.Skip(err)
	}
	err := errors.Join(os.Mkdir(d.Path("lost+found"), 0o700), os.WriteFile(d.Path(partialName), []byte(repository.Magic), 0o600))
	if got, failed := d.List(); err != nil || failed != nil || len(got) > 0 {
		t.Errorf("got %v: %v", got, errors.Join(err, failed))
	}
}

func TestRootWritesAsTheOwnerOfTheDirectory(t *testing.T) {
	const user, group = 1234, 5678
	d := Directory(t.TempDir())
	if err := os.Chown(string(d), user, group); err != nil {
		t.Skip("this test needs root:", err)
	}
	write := func() error { return d.Write("file", nil) }
	if err := d.View(t.Context(), func() error { return d.Update(t.Context(), nil, write) }); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"file", readLock, writeLock} {
		info, err := os.Stat(d.Path(name))
		if err != nil {
			t.Fatal(err)
		}
		if uid, gid := system.Owner(info); uid != user || gid != group {
			t.Errorf("%s belongs to %d:%d", name, uid, gid)
		}
	}
}

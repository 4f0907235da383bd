package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestCheckFilesReportsOnlyExternalChanges(t *testing.T) {
	for name, change := range map[string]func(fs vfs.FS, file string) error{
		"deleted": vfs.FS.Remove,
		"renamed": func(fs vfs.FS, file string) error { return fs.Rename(file, file+".old") },
		"replaced": func(fs vfs.FS, file string) error {
			return errors.Join(vfs.Copy(fs, file, file+".new"), fs.Rename(file+".new", file))
		},
	} {
		for _, byStore := range []bool{false, true} {
			d, file := dirWithOpenFile(t)
			must(t, change(map[bool]vfs.FS{false: vfs.Default, true: d.FS()}[byStore], file))
			if err := d.CheckFiles(); (err == nil) != byStore {
				t.Errorf("%s (by the store: %t): got %v", name, byStore, err)
			}
		}
	}
}

func TestCheckFilesReportsTruncation(t *testing.T) {
	d, file := dirWithOpenFile(t)
	must(t, os.Truncate(file, 1))
	if d.CheckFiles() == nil {
		t.Error("the truncation went unnoticed")
	}
}

func dirWithOpenFile(t *testing.T) (d *Dir, file string) {
	d = openDir(t)
	file = filepath.Join(d.path, "1.seg")
	f, err := d.FS().Create(file, vfs.WriteCategoryUnspecified)
	must(t, err)
	t.Cleanup(func() { f.Close() })
	_, err = f.Write([]byte("entries"))
	must(t, errors.Join(err, d.CheckFiles()))
	return d, file
}

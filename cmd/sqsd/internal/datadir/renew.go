package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk/pebbledisk"
)

const (
	nextName = "next.json"
	// Aside is the directory in a data directory with what was set aside.
	Aside = "set-aside"
)

// Renew gives the directory another marker, which counts from [Dir.Complete] on or the next [Open]. What was set aside before is
// gone.
func (d *Dir) Renew(m Marker) error {
	m.Format = markerFormat
	slices.Sort(m.Was)
	m.Was = slices.Compact(m.Was)
	err := os.RemoveAll(d.aside())
	if err == nil {
		err = d.write(nextName, m)
	}
	if err != nil {
		return fmt.Errorf("data directory %q: %w", d.path, err)
	}
	return nil
}

// Complete puts the next marker in place, if there is one, and sets aside what else there is. Nobody may use that any more.
// Whenever it ends too early, it can be repeated.
func (d *Dir) Complete() error {
	next := filepath.Join(d.path, nextName)
	if _, err := os.Stat(next); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	entries, err := os.ReadDir(d.path)
	if err == nil {
		err = pebbledisk.MakeDir(vfs.Default, d.aside())
	}
	for _, e := range entries {
		if stay := []string{nextName, Aside, lockName, ballastName, "lost+found"}; err == nil && !slices.Contains(stay, e.Name()) {
			err = os.Rename(filepath.Join(d.path, e.Name()), filepath.Join(d.aside(), e.Name()))
		}
	}
	if err == nil {
		err = pebbledisk.SyncDir(vfs.Default, d.aside())
	}
	if err == nil {
		err = os.Rename(next, filepath.Join(d.path, markerName))
	}
	if err == nil {
		err = pebbledisk.SyncDir(vfs.Default, d.path)
	}
	if err != nil {
		return fmt.Errorf("data directory %q: cannot quarantine the old data: %w", d.path, err)
	}
	return nil
}

func (d *Dir) aside() string { return filepath.Join(d.path, Aside) }

// Drop removes what was set aside, if others have all of it.
func (d *Dir) Drop() error {
	if d.KeepAside {
		return nil
	}
	return os.RemoveAll(d.aside())
}

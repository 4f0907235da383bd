package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node"
	"sqsd/node/daemon"
	"sqsd/node/disk/pebbledisk"
)

const (
	logDir   = "log"
	stateDir = "state"
)

// Inspect implements daemon.Inspector.
func (d *Dir) Inspect(visit func(daemon.MarkerEvidence) error) error {
	if !isDataDir(d.path) {
		return nil
	}
	if err := d.inspect(visit); err != nil {
		return fmt.Errorf("data directory %q: %w", d.path, err)
	}
	return nil
}

func (d *Dir) inspect(visit func(daemon.MarkerEvidence) error) error {
	file, err := readMarker(d.path)
	if errors.Is(err, fs.ErrPermission) {
		return err
	}
	e := daemon.MarkerEvidence{File: file, Segments: hasSegments(d.path)}
	log, logErr := pebbledisk.Salvage(vfs.Default, filepath.Join(d.path, logDir), pebbledisk.Log)
	if logErr == nil {
		defer log.Close()
		e.Log = log
	}
	err = visit(e)
	if errors.Is(err, ErrCorrupt) && (errors.Is(logErr, fs.ErrPermission) || errors.Is(logErr, node.ErrNewerFormat)) {
		return logErr // the copy may be intact
	}
	return err
}

// isDataDir reports whether a node has used the directory. A subdirectory named "log" is too common to prove that.
func isDataDir(path string) bool {
	has := func(name ...string) bool {
		_, err := os.Lstat(filepath.Join(path, filepath.Join(name...)))
		return err == nil
	}
	return has(markerName) || has(logDir, lockName) && has(stateDir, lockName) || has(QuarantineDir, markerName) ||
		has(QuarantineDir, logDir, lockName)
}

func hasSegments(path string) bool {
	entries, _ := os.ReadDir(filepath.Join(path, logDir)) // the store reports a directory that cannot be read
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return filepath.Ext(e.Name()) == ".seg" })
}

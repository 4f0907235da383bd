package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/daemon"
	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/salvage"
)

const (
	nextName = "next.json"
	// QuarantineDir is the subdirectory that holds quarantined data.
	QuarantineDir = "set-aside"
	// PartialStateDir is the subdirectory in which a repair builds the next state store, and NewStateDir its name once it is complete.
	PartialStateDir = "state.partial"
	NewStateDir     = "state.new"
	// KeyUsesName is the file that records when access keys were last used.
	KeyUsesName = "key-uses.json"
)

// quarantinedNames are the entries that belong to one node ID. All others stay where they are, because the quarantine is deleted once the
// cluster has its messages, and an operator may keep backups or keys in the directory.
var quarantinedNames = []string{metadataName, logDir, stateDir, PartialStateDir, NewStateDir, KeyUsesName, lastBackupName, lastRepairName}

// StageMetadata stages new metadata, which takes effect at [Dir.CommitMetadata] or the next [Open].
func (d *Dir) StageMetadata(m Metadata) error {
	slices.Sort(m.FormerIDs)
	m.FormerIDs = slices.Compact(m.FormerIDs)
	err := d.clearQuarantine()
	if err == nil {
		err = d.write(nextName, m)
	}
	if err != nil {
		return fmt.Errorf("data directory %q: %w", d.path, err)
	}
	return nil
}

// clearQuarantine makes way for new quarantined data. The old data was never found redundant, so it stays under a numbered name.
func (d *Dir) clearQuarantine() error {
	if latest, _ := d.Quarantines(); latest == "" {
		return nil
	}
	for n := 1; ; n++ {
		if name := fmt.Sprintf("%s.%d", QuarantineDir, n); !slices.Contains(d.Kept(false), name) {
			return os.Rename(d.quarantineDir(), filepath.Join(d.path, name))
		}
	}
}

// resumeCommit commits or discards staged metadata that an earlier process has left behind.
func (d *Dir) resumeCommit() error {
	next := filepath.Join(d.path, nextName)
	if _, err := os.Stat(next); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if !isDataDir(d.path) && d.checkEmpty() != nil {
		return nil // the file belongs to another program, and Claim rejects the directory
	}

	err := d.inspect(func(e daemon.MetadataEvidence) error {
		if d.checkStaged(e) {
			return nil
		}
		return os.Remove(next)
	})
	if err != nil {
		return fmt.Errorf("data directory %q: %w", d.path, err)
	}
	return d.CommitMetadata()
}

// checkStaged returns false, and notes the defect, if there is staged metadata that must be discarded.
func (d *Dir) checkStaged(e daemon.MetadataEvidence) bool {
	staged, err := os.ReadFile(filepath.Join(d.path, nextName))
	if errors.Is(err, fs.ErrNotExist) {
		return true
	}
	if err = e.CheckStaged(staged); err != nil {
		d.Defects = append(d.Defects, fmt.Sprintf("%s is unusable: %v", nextName, err))
	}
	return err == nil
}

// CommitMetadata quarantines the node's data and installs the staged metadata, if there is any. The stores must be closed. It is
// idempotent, so it can be retried after a crash.
func (d *Dir) CommitMetadata() error {
	next := filepath.Join(d.path, nextName)
	if _, err := os.Stat(next); errors.Is(err, fs.ErrNotExist) {
		return nil
	}

	entries, err := os.ReadDir(d.path)
	if err == nil {
		err = pebbledisk.MakeDir(vfs.Default, d.quarantineDir())
	}

	for _, e := range entries {
		if err == nil && slices.Contains(quarantinedNames, e.Name()) {
			err = os.Rename(filepath.Join(d.path, e.Name()), filepath.Join(d.quarantineDir(), e.Name()))
		}
	}
	if err == nil {
		err = pebbledisk.SyncDir(vfs.Default, d.quarantineDir())
	}

	if err == nil {
		_ = os.Remove(d.quarantineDir()) // succeeds only if it is empty, as on a new node
		err = os.Rename(next, filepath.Join(d.path, metadataName))
	}
	if err == nil {
		err = pebbledisk.SyncDir(vfs.Default, d.path)
	}

	if err != nil {
		return fmt.Errorf("data directory %q: cannot quarantine the old data: %w", d.path, err)
	}
	return nil
}

func (d *Dir) quarantineDir() string { return filepath.Join(d.path, QuarantineDir) }

// Quarantines implements daemon.Directory. The paths are absolute.
func (d *Dir) Quarantines() (latest string, all []string) {
	dir, err := filepath.Abs(d.path)
	if err != nil {
		dir = d.path
	}

	for _, name := range d.Kept(true) {
		if name == QuarantineDir {
			latest = filepath.Join(dir, name)
		}
		if strings.HasPrefix(name, QuarantineDir) {
			all = append(all, filepath.Join(dir, name))
		}
	}
	return latest, all
}

// ReadQuarantine implements daemon.Directory.
func (d *Dir) ReadQuarantine(visit func(log, state disk.Reader) error) error {
	return d.readQuarantined(logDir, pebbledisk.Log, func(log disk.Reader) error {
		return d.readQuarantined(stateDir, pebbledisk.State, func(state disk.Reader) error { return visit(log, state) })
	})
}

// readQuarantined calls visit with what an export could read of a quarantined store. It fails if a later attempt may read more.
func (d *Dir) readQuarantined(name string, role pebbledisk.Role, visit func(disk.Reader) error) error {
	rest, err := pebbledisk.Salvage(vfs.Default, filepath.Join(d.quarantineDir(), name), role)
	if errors.Is(err, disk.ErrCorrupt) || errors.Is(err, fs.ErrNotExist) {
		return visit(salvage.Unreadable{})
	}
	if err != nil {
		return err
	}
	defer rest.Close() // nothing was written
	return visit(rest)
}

// DropQuarantine deletes the data that the latest rejoin has quarantined. Package daemon decides when that is safe.
func (d *Dir) DropQuarantine() error { return os.RemoveAll(d.quarantineDir()) }

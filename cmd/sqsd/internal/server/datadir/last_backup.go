package datadir

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"time"
)

// lastBackupName is an empty file whose modification time is that of the last complete backup through this node.
const lastBackupName = "last-backup"

// RecordBackup records that a complete backup has just been stored.
func (d *Dir) RecordBackup() error {
	return WriteFile(filepath.Join(d.path, lastBackupName), 0o644, Bytes(nil))
}

// LastBackup returns the time of the latest [Dir.RecordBackup], or the Unix epoch.
func (d *Dir) LastBackup() time.Time {
	info, err := os.Stat(filepath.Join(d.path, lastBackupName))
	if err != nil {
		return time.Unix(0, 0)
	}
	return info.ModTime()
}

// lastRepairName is a file with opaque, random content that each repair of the state store replaces.
const lastRepairName = "last-repair"

// RecordRepair makes the next incremental backup reuse nothing. It must precede the use of the repaired state.
func RecordRepair(dir string) error {
	return WriteFile(filepath.Join(dir, lastRepairName), 0o644, Bytes([]byte(rand.Text())))
}

// LastRepair identifies the latest [RecordRepair]. It is empty if there was none.
func (d *Dir) LastRepair() (string, error) {
	id, err := os.ReadFile(filepath.Join(d.path, lastRepairName))
	if errors.Is(err, os.ErrNotExist) {
		err = nil
	}
	return string(id), err
}

package datadir

import (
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

package repair

import (
	"cmp"
	"io"
	"math"
	"os"
	"path/filepath"

	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/node/backup"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/salvage"
	"sqsd/node/store"
	"sqsd/node/task/goroutine"
)

// quarantineName is the backup of the quarantined messages. It is written into the old store, and so moves and stays with that store.
const quarantineName = "set-aside.jsonl"

// QuarantineFile returns the path of the backup that the latest repair has written, or "" if it quarantined no message.
func QuarantineFile(dir string) string {
	if path := filepath.Join(dir, damagedDir, quarantineName); exists(path) {
		return path
	}
	return ""
}

// rebuildInto fills the new state store, and durably saves the quarantined messages.
func rebuildInto(to store.Backend, dir string, cfg replica.Config, log disk.Reader, from salvage.CorruptStore) ([]queue.Corruption, error) {
	buffer, err := os.CreateTemp(filepath.Join(dir, partialDir), "spool")
	if err != nil {
		return nil, err
	}
	defer os.Remove(buffer.Name())
	defer buffer.Close()

	spool := backup.NewSpool(buffer, io.NewSectionReader(buffer, 0, math.MaxInt64))
	affected, stored, err := salvage.Rebuild(cfg, log, from, to, spool)
	if err != nil {
		return affected, err
	}

	var written backup.Summary
	path := filepath.Join(dir, stateDir, quarantineName)
	err = datadir.WriteFile(path, 0o600, func(w io.Writer) (err error) {
		header := backup.NewHeader(goroutine.Runtime{}, cmp.Or(stored.Account, cfg.Account), cmp.Or(stored.Region, cfg.Region))
		written, err = backup.Write(w, header, []backup.Part{spool}, backup.Options{})
		return err
	})
	if err == nil && written.Messages == 0 {
		err = os.Remove(path)
	}
	return affected, err
}

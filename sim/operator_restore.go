package sim

import (
	"bytes"
	"context"

	"sqsd/node/backup"
	"sqsd/sim/internal/event"
)

// restore imports the backup into the shards that were restarted empty, or resumes them without one.
func (d *disaster) restore(ctx context.Context, at *process) (err error) {
	shards, count := d.importing, at.daemon.Host.Shards()
	var got backup.Restored
	if d.backup != nil {
		got, err = at.daemon.Import(ctx, bytes.NewReader(d.backup), backup.Selection{Shards: shards}, nil)
	}
	if err == nil && (d.backup == nil || len(got.Problems) > 0) {
		err = at.daemon.Recovery.Resume(ctx, shards)
	}
	if err == nil {
		content, _ := readBackup(d.backup) // there may be none
		d.world.on.ShardsImported.Publish(event.Import{Backup: content, Shards: shards, ShardCount: count})
		d.importing = nil
	}
	return err
}

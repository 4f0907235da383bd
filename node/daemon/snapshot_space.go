package daemon

import (
	"context"

	"sqsd/node/task"
)

// makeRoomForSnapshots removes each replica whose snapshot fits on the disk only in its place. The leader accepts a removal only if the
// other voters are an up-to-date quorum. The replica is then deleted, and the controller adds an empty one.
func (d *Daemon) makeRoomForSnapshots(ctx context.Context) {
	for d.blocked.Wait(ctx, d.running) {
		all, _ := d.Host.Status() // the replica signals again
		for _, s := range all {
			if !s.BlocksSnapshot || s.Diverged {
				continue
			}
			d.cfg.Logger.Warn("a snapshot does not fit on the disk beside the outdated replica; replacing the replica", "shard", s.Shard)
			attempt, cancel := d.rt.WithTimeout(ctx, fullDiskInterval, nil) // space may be freed meanwhile
			if err := d.Members.DropReplica(attempt, s.Shard, s.Member); err != nil && ctx.Err() == nil {
				d.cfg.Logger.Warn("cannot remove the outdated replica yet", "shard", s.Shard, "reason", err)
			}
			cancel()
		}
		task.Pause(ctx, d.rt, fullDiskInterval)
	}
}

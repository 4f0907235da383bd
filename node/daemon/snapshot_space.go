package daemon

import (
	"context"
	"slices"

	"sqsd/node/replica"
	"sqsd/node/task"
)

// freeSpaceForSnapshots removes each replica whose snapshot fits on the disk only in its place. The leader accepts a removal only if the
// other voters are an up-to-date quorum. The replica is then deleted, and the controller adds an empty one.
func (d *Daemon) freeSpaceForSnapshots(ctx context.Context) {
	for d.blocked.Wait(ctx, d.running) {
		before := d.blockingReplicas()
		// A removal cannot be undone, and another program may need the space only briefly.
		if task.Sleep(ctx, d.rt, fullDiskInterval) != nil {
			return
		}

		for _, s := range d.blockingReplicas() {
			isSame := func(b replica.Status) bool { return b.Shard == s.Shard }
			if !slices.ContainsFunc(before, isSame) {
				continue
			}

			d.cfg.Logger.Warn("a snapshot does not fit on the disk beside the outdated replica; replacing the replica", "shard", s.Shard)
			stillBlocks := func() bool { return slices.ContainsFunc(d.blockingReplicas(), isSame) }
			attempt, cancel := d.rt.WithTimeout(ctx, fullDiskInterval, nil) // other shards may be waiting
			if err := d.Members.DropReplicaIf(attempt, s.Shard, s.Member, stillBlocks); err != nil && ctx.Err() == nil {
				d.cfg.Logger.Warn("cannot remove the outdated replica yet", "shard", s.Shard, "reason", err)
			}
			cancel()
		}
	}
}

func (d *Daemon) blockingReplicas() []replica.Status {
	all, _ := d.Host.Status() // the replica signals again
	return slices.DeleteFunc(all, func(s replica.Status) bool { return !s.BlocksSnapshot || s.Diverged })
}

package users

import (
	"context"
	"time"

	"sqsd/node/queue"
	"sqsd/node/task"
	"sqsd/node/topology"
)

// replication copies the latest version to one shard. All waiting callers share it, so an unavailable shard does not accumulate tasks.
type replication struct {
	done task.Event
	err  error
}

// Replicate copies the latest version to all shards, and returns those that it has not reached when ctx ends. Replication to them
// continues while this node runs. They include [topology.ControlShard] if the node registry is unavailable, because this node may then have
// missed a split.
func (d *Database) Replicate(ctx context.Context) (behind []topology.ShardID) {
	for shard := range topology.ShardID(d.shards.Shards()) { // a revocation must not wait for the registry
		d.replicateTo(shard)
	}

	finding, cancel := d.rt.WithTimeout(ctx, Timeout/2, nil)
	defer cancel()
	d.shards.FindShards(finding)
	if finding.Err() != nil {
		return append(d.replicateToKnown(ctx), topology.ControlShard)
	}
	return d.replicateToKnown(ctx)
}

func (d *Database) replicateToKnown(ctx context.Context) (behind []topology.ShardID) {
	var all []*replication
	for shard := range topology.ShardID(d.shards.Shards()) {
		all = append(all, d.replicateTo(shard))
	}

	for shard, r := range all {
		if r.done.Wait(ctx, d.rt) != nil || r.err != nil {
			behind = append(behind, topology.ShardID(shard))
		}
	}
	return behind
}

// replicateTo starts a replication, or returns the one in progress.
func (d *Database) replicateTo(shard topology.ShardID) *replication {
	d.mu.Lock()
	r, inProgress := d.replications[shard]
	if !inProgress {
		r = &replication{}
		d.replications[shard] = r
	}
	d.mu.Unlock()

	if !inProgress {
		d.rt.Go(func() {
			r.err = d.runReplication(shard)
			r.done.Set()
		})
	}
	return r
}

// runReplication copies versions to a shard until it has the latest one. The comparison and the removal from d.replications are atomic, so
// no caller joins a replication that ends with a version older than the caller's.
func (d *Database) runReplication(shard topology.ShardID) error {
	for {
		u := d.Latest()
		err := d.copyTo(shard, u)
		d.mu.Lock()
		if err != nil || d.Latest().Version == u.Version {
			delete(d.replications, shard)
			d.mu.Unlock()
			return err
		}
		d.mu.Unlock()
	}
}

// copyTo ensures that a shard has u or a newer version. It reads first, which saves a log entry if the shard is up to date.
func (d *Database) copyTo(shard topology.ShardID, u queue.Users) error {
	resp, err := d.shards.DoWithRetry(d.running, shard, &queue.GetUsersCommand{After: u.Version})
	for err == nil && resp.(*queue.Users).Version < u.Version { // an abridged put has no effect if another has overtaken it
		resp, err = d.shards.DoWithRetry(d.running, shard, &queue.PutUsersCommand{Users: u})
	}

	if err != nil {
		return err
	}
	d.Update(*resp.(*queue.Users))
	return nil
}

// repairEvery is how often a node looks for a version or a shard that it has not checked.
const repairEvery = 3 * time.Second

// Repair replicates every version that this node learns of, and to every new shard, until ctx ends. The node that made a change may have
// crashed, timed out or not known of a shard that was just added.
func (d *Database) Repair(ctx context.Context) {
	type state struct {
		version uint64
		shards  int
	}

	for done := (state{}); task.Pause(ctx, d.rt, repairEvery); {
		if now := (state{d.Latest().Version, d.shards.Shards()}); now.version > 0 && now != done {
			attempt, cancel := d.rt.WithTimeout(ctx, Timeout, nil)
			if len(d.replicateToKnown(attempt)) == 0 {
				done = now
			}
			cancel()
		}
	}
}

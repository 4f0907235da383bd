package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"sqsd/node/control/controller"
	"sqsd/node/queue"
	"sqsd/node/task"
	"sqsd/node/task/hook"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
	"sqsd/wire"
)

// shards returns the number of shards that this node knows of.
func (r *Reconciler) shards() int { return r.cfg.Shards + len(r.known().AddedShards) }

// FindShards opens the shards that this node has not heard of, for example because it was down during a split. It returns once it has
// read the node registry, or when ctx ends. Meanwhile it asks the reachable peers, which may have missed the split too.
func (r *Reconciler) FindShards(ctx context.Context) {
	for !r.readHome(ctx) {
		r.survey(ctx)
		if task.Sleep(ctx, r.rt, minPause) != nil {
			return
		}
	}
}

// GrowShards increases the cluster's target shard count. The controller then splits shards one at a time; this method does not wait for it.
func (r *Reconciler) GrowShards(ctx context.Context, wanted int) error {
	if wanted > cluster.MaxShards {
		return fmt.Errorf("%d shards are too many: a cluster has at most %d", wanted, cluster.MaxShards)
	}

	var rejection error
	grow := func(rec *controller.Registry) bool {
		switch has := max(rec.Shards, r.cfg.Shards+len(rec.AddedShards)); {
		case rec.Version == 0:
			rejection = errors.New("the node registry is still being initialized: try again in a moment")
		case wanted < has:
			rejection = fmt.Errorf("the cluster has or is growing to %d shards, and the shard count cannot decrease", has)
		case wanted > has:
			rec.Shards = wanted
			return true
		}
		return false
	}

	var err error
	for again := true; again; again = errors.Is(err, controller.ErrConflict) {
		_, err = r.updateRegistry(ctx, grow)
	}
	return cmp.Or(rejection, err)
}

// addShard takes the next step towards the target shard count, and reports whether it added a shard. Shards are added one at a time: the
// nodes open the new shard, and once it has a leader, its parent starts moving queues to it.
func (r *Reconciler) addShard(ctx context.Context, rec *controller.Registry, now *controller.ClusterView) (changed bool, err error) {
	if now.AwaitsImport() {
		return false, nil
	}

	if has := r.cfg.Shards + len(rec.AddedShards); len(rec.AddedShards) > 0 && r.opened < has {
		if shard := topology.ShardID(has - 1); int(shard) >= len(now.Shards) || !now.HasLeader(shard) {
			return false, nil
		}
		if err := r.openShards(ctx, has); err != nil {
			return false, err
		}
		r.opened = has
	}

	if !rec.MayAddShard(r.cfg.Shards) {
		return false, nil
	}
	rec, err = r.updateRegistry(ctx, func(rec *controller.Registry) bool {
		changed = !r.awaitsParent(rec) && rec.AddShard(now, r.cfg.Shards)
		return changed
	})
	if err == nil {
		r.hear(rec)
	}
	return changed && err == nil, err
}

// awaitsParent reports whether the next split must wait until its parent has received all its queues. Otherwise a lagging replica could
// mistake a queue that has just arrived for one that has left, and would have to confirm each redirect.
func (r *Reconciler) awaitsParent(rec *controller.Registry) bool {
	return rec.NextParentIsReceiving(r.cfg.Shards) && !r.Hooks.Fires(hook.EarlySplit)
}

// openProgress is where openShards resumes. With many shards or slow links, one timeout is too short for all of them.
type openProgress struct {
	shards int // the shard count that is being announced
	next   topology.ShardID
}

// openShards copies the users to the newest shards, and then lets queues move there. All reachable nodes know these shards by now, so they
// replicate later user changes to them. A shard rejects this until it has upgraded its format.
func (r *Reconciler) openShards(ctx context.Context, has int) error {
	ctx, cancel := r.rt.WithTimeout(ctx, requestTimeout, nil)
	defer cancel()

	var failed error
	execute := func(shard topology.ShardID, cmd wire.Request) wire.Response {
		if failed != nil {
			return nil
		}
		resp, err := r.cfg.Replicas.DoWithRetry(ctx, shard, cmd)
		if err != nil {
			failed = err
		}
		return resp
	}

	execute(0, &queue.SplitCommand{Shards: uint32(has)})
	users := execute(0, &queue.GetUsersCommand{})
	if r.opening.shards != has {
		r.opening = openProgress{shards: has, next: topology.ShardID(r.cfg.Shards)}
	}

	for shard := r.opening.next; int(shard) < has && failed == nil; shard++ {
		r.opening.next = shard
		execute(shard, &queue.SplitCommand{Shards: uint32(has)})
		execute(shard, &queue.PutUsersCommand{Users: *users.(*queue.Users)})
		execute(topology.ParentOf(shard, r.cfg.Shards), &queue.SplitCommand{Shards: uint32(shard) + 1, Migrate: true})
	}
	return failed
}

// settleShards records in the registry which splits are complete. Requests then go straight to the added shards, and no longer depend on
// their parents.
func (r *Reconciler) settleShards(ctx context.Context, rec *controller.Registry, now *controller.ClusterView) error {
	ctx, cancel := r.rt.WithTimeout(ctx, requestTimeout, nil)
	defer cancel()

	from := max(rec.Settled, r.cfg.Shards)
	// A parent may itself be an added shard. What it reported before its own last queue arrived proves nothing, so the report must be
	// confirmed by one from after this point.
	var indexes []uint64
	for shard := from; now.SplitIsDone(shard, r.cfg.Shards, from); shard++ {
		index, err := r.cfg.Replicas.ReadIndex(ctx, topology.ParentOf(topology.ShardID(shard), r.cfg.Shards))
		if err != nil {
			return err
		}
		indexes = append(indexes, index)
	}
	if len(indexes) == 0 {
		return nil
	}

	now = r.collectView(ctx)
	settled := from
	for ; settled < from+len(indexes) && now.SplitIsDone(settled, r.cfg.Shards, from); settled++ {
		parent := now.Shards[topology.ParentOf(topology.ShardID(settled), r.cfg.Shards)]
		if parent.Applied < indexes[settled-from] {
			break
		}
		// A redirect would have carried the parent's barrier along.
		if _, err := r.cfg.Replicas.DoWithRetry(ctx, topology.ShardID(settled), &queue.BarrierCommand{Number: parent.Barrier}); err != nil {
			return err
		}
	}

	rec, err := r.updateRegistry(ctx, func(rec *controller.Registry) bool { return rec.Settle(settled, r.cfg.Shards, r.clusterNow()) })
	if err == nil {
		r.hear(rec)
		r.survey(ctx)
	}
	return err
}

// SettledForRetries returns the number of shards that were settled one retry window ago, according to the registry.
func (r *Reconciler) SettledForRetries() int {
	return max(r.known().SettledForRetries(r.clusterNow()), r.cfg.Shards)
}

func (r *Reconciler) clusterNow() time.Time {
	if r.cfg.Now == nil {
		return r.rt.Now()
	}
	return r.cfg.Now()
}

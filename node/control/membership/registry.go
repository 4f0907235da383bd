package membership

import (
	"context"
	"errors"
	"time"

	"sqsd/node/control/controller"
	"sqsd/node/control/survey"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
)

// home stands for the group that stores the registry. [Reconciler.retry] resolves it for each attempt, because the registry may move.
const home = ^topology.ShardID(0)

// resolve returns the group that an ID stands for now.
func (r *Reconciler) resolve(shard topology.ShardID) topology.ShardID {
	if shard == home {
		return r.known().Home()
	}
	return shard
}

// groups yields all groups: first the registry's home, and then the shards other than that.
func (r *Reconciler) groups(yield func(topology.ShardID) bool) {
	if !yield(home) {
		return
	}
	for shard := range topology.ShardID(r.shards()) {
		if shard != r.resolve(home) && !yield(shard) {
			return
		}
	}
}

// updateTimeout limits an update of the registry. It is longer than a single command waits for a leader.
const updateTimeout = 10 * time.Second

// updateRegistry updates the node registry in its home, unless change returns false.
func (r *Reconciler) updateRegistry(ctx context.Context, change func(*controller.Registry) bool) (*controller.Registry, error) {
	ctx, cancel := r.rt.WithTimeout(ctx, updateTimeout, nil)
	defer cancel()

	execute := func(shard topology.ShardID, req wire.Request) (wire.Response, error) {
		do := r.cfg.Replicas.DoIn
		if shard == topology.ControlShard { // a new group is unavailable until it has elected a leader and upgraded its format
			do = r.cfg.Replicas.DoWithRetry
		}
		got, failed := do(ctx, shard, req)
		if failed != nil {
			return nil, failed
		}
		return got, nil
	}

	rec, err := controller.Update(execute, r.known(), change)
	if errors.Is(err, controller.ErrMoved) {
		r.hear(rec)
		return controller.Update(execute, r.known(), change)
	}
	return rec, err
}

// readHome adopts the registry that its home stores, and reports whether it could read it promptly.
func (r *Reconciler) readHome(ctx context.Context) bool {
	ctx, cancel := r.rt.WithTimeout(ctx, survey.Timeout, nil)
	defer cancel()
	for asked := home; asked != r.resolve(home); { // the registry may have moved
		asked = r.resolve(home)
		stored, failed := r.cfg.Replicas.DoWithRetry(ctx, asked, &queue.GetNodesCommand{})
		if failed != nil {
			return false
		}
		rec, err := controller.DecodeRegistry(stored.(*queue.Nodes))
		if err != nil {
			return false
		}
		r.hear(rec)
	}
	return true
}

// homes are the groups that can store the registry.
var homes = []topology.ShardID{0, topology.ControlShard}

// readLocal adopts and returns the registry that a local replica stores. Unlike a request, it does not wake an idle group.
func (r *Reconciler) readLocal(shard topology.ShardID) (*controller.Registry, error) {
	stored, err := r.cfg.Replicas.Registry(shard)
	if err != nil {
		return nil, err
	}
	rec, err := controller.DecodeRegistry(stored)
	if err != nil {
		return nil, err
	}
	r.hear(rec)
	return rec, nil
}

// known returns the latest version of the node registry that this node has seen. The lock ensures that its groups are open.
func (r *Reconciler) known() *controller.Registry {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.registry.Load()
}

// ZoneOf returns a node's zone in the latest known registry, or "". It does not block.
func (r *Reconciler) ZoneOf(id topology.NodeID) string {
	if n := r.registry.Load().Node(id); n != nil {
		return n.Zone
	}
	return ""
}

// hear adopts a newer version of the registry, and opens the replicas of new groups. rec must not be modified afterwards.
func (r *Reconciler) hear(rec *controller.Registry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if rec == nil || !rec.Supersedes(r.registry.Load()) {
		return
	}

	r.registry.Store(rec)
	if err := errors.Join(r.cfg.Replicas.AddShards(rec.AddedShards), r.cfg.Replicas.AddControlGroup(rec.Control)); err != nil {
		r.cfg.Logger.Error("cannot open the replica of a new shard: restart this node to retry", "error", err)
	}
	if lost := rec.Lost(); len(lost) > 0 { // nodes that have joined since the recovery must reject them too
		r.cfg.Network.DeclareLost(lost, func(error) {}) // a failure stops the node
	}
	r.cfg.Replicas.Settle(rec.Settled)
	r.cfg.Replicas.SetClusterFormat(rec.Format)
}

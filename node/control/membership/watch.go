package membership

import (
	"context"
	"time"

	"sqsd/node/task"
	"sqsd/node/topology"
)

// watchEvery is how often a node checks its status for changes to log, and watchNewEvery is the same for a new node.
const watchEvery, watchNewEvery = controllerInterval, time.Second

// Watch logs changes in this node's membership status until ctx ends.
func (r *Reconciler) Watch(ctx context.Context) {
	var before ClusterStatus
	for {
		if all, err := r.cfg.Replicas.Status(); err == nil {
			now := r.LocalStatus(all)
			stillJoins := before.joins && r.IsJoining(all)
			now.joins = now.Waiting > 0 || stillJoins
			r.logChanges(before, now)
			r.forget(now.gone)
			before = now
		}

		period := watchEvery
		if before.joins || len(before.Missing) > 0 {
			period = watchNewEvery
		}
		if !task.Pause(ctx, r.rt, period) {
			return
		}
	}
}

// ForgetRemoved stops dialing nodes that have left the cluster.
func (r *Reconciler) ForgetRemoved() {
	if all, err := r.cfg.Replicas.Status(); err == nil {
		r.forget(r.LocalStatus(all).gone)
	}
}

func (r *Reconciler) forget(gone []topology.NodeID) {
	for _, id := range gone {
		r.cfg.Network.Forget(id)
	}
}

// logChanges logs the differences between two statuses.
func (r *Reconciler) logChanges(before, now ClusterStatus) {
	if len(now.Missing) > 0 && before.Shards == 0 {
		r.cfg.Logger.Info("this node is new; waiting to connect to all bootstrap members", "node", now.Node, "missing", now.Missing)
	}
	if len(now.Missing) == 0 && len(before.Missing) > 0 {
		r.cfg.Logger.Info("connected to all bootstrap members", "node", now.Node)
	}

	switch {
	case now.Removed == now.Shards && before.Removed < now.Shards:
		r.cfg.Logger.Warn("this node has been removed from the cluster: stop it; its data directory is no longer needed, " +
			"except for anything in it named set-aside*, diverged-* or state.damaged*")
	case !now.joins && before.joins && now.Removed == 0:
		r.cfg.Logger.Info("joined the cluster", "node", now.Node)
	case now.Waiting > 0 && before.Shards == 0:
		r.cfg.Logger.Info("joining the cluster", "node", now.Node, "shards", now.Waiting)
	}
}

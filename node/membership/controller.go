package membership

import (
	"cmp"
	"context"
	"time"

	"sqsd/node"
	"sqsd/node/controller"
	"sqsd/node/task"
)

const (
	// controllerInterval is how often an idle controller checks for work. It pauses for learnPause while learners catch up, and for minPause
	// after a change.
	controllerInterval = 3 * time.Second
	learnPause         = 200 * time.Millisecond
	// changesAtOnce is how many shards may change their membership concurrently.
	changesAtOnce = 8
)

// RunController maintains the node registry and rebalances replicas until ctx ends. It acts only while this node leads shard 0. It stores
// no plan: each change follows from the registry and the current placement, so neither a crash nor a stale leader does harm.
func (r *Reconciler) RunController(ctx context.Context) {
	for pause := controllerInterval; task.Pause(ctx, r.rt, pause); {
		all, err := r.cfg.Replicas.Status()
		if err != nil || !all[0].Leading || !controller.HasRegistry(all[0]) {
			pause = controllerInterval
			continue
		}
		if pause, err = r.placeNext(ctx, all[0].Members.Claims); err != nil {
			r.cfg.Logger.Debug("membership: cannot update the node registry", "reason", err)
		}
	}
}

// placeNext updates the registry and starts the next membership changes, if any. claims are the IDs that were assigned before the registry
// existed. It returns the delay until the next round.
func (r *Reconciler) placeNext(ctx context.Context, claims []node.Claim) (pause time.Duration, err error) {
	now := r.collectView(ctx)
	has, err := r.cfg.Replicas.Registry() // a local read, because a request would wake an idle shard 0
	if err != nil {
		return controllerInterval, err
	}
	rec, err := controller.DecodeRegistry(has)
	if err == nil && (rec.Reconcile(now, claims) || now.HasLearners()) { // promotions need the latest registry
		rec, err = r.updateRegistry(ctx, func(rec *controller.Registry) bool { return rec.Reconcile(now, claims) })
	}
	if err != nil {
		return controllerInterval, err
	}
	r.hear(rec)
	if err := r.settleShards(ctx, rec, now); err != nil {
		r.cfg.Logger.Debug("membership: cannot record that a split is complete", "reason", err)
	}
	pause = controllerInterval
	changes := task.NewGroup(r.rt)
	defer changes.Wait()
	begin := func(c controller.Change) { changes.Go(func() { r.debug(c.Shard, r.carryOut(ctx, c).Text) }) }
	if now.HasLearners() {
		pause = learnPause
		for _, c := range controller.Promotions(rec, now) {
			begin(c)
		}
	}
	for range changesAtOnce {
		next, found := controller.NextChange(rec, now, r.downtime, r.cfg.ReplaceAfter)
		if !found {
			break
		}
		pause = minPause
		now.BeginChange(next)
		begin(next)
	}
	if pause == controllerInterval { // all shards are where they should be
		added, err := r.addShard(ctx, rec, now)
		if added {
			pause = minPause
		}
		return pause, err
	}
	return pause, nil
}

// carryOut asks a shard's leader for a change. A leader that is to be removed only transfers leadership, so its successor is asked at once:
// the shard may prefer the old leader, and return to it before the controller's next round.
func (r *Reconciler) carryOut(ctx context.Context, c controller.Change) response {
	want := map[node.MemberChangeKind]desired{node.AddMember: add, node.PromoteMember: promote, node.RemoveMember: drop}[c.Kind]
	q := request{Shard: c.Shard, Desired: want, Node: c.Member.Node(), Member: c.Member, Keep: c.Keep}
	ctx, cancel := r.rt.WithTimeout(ctx, requestTimeout, nil)
	defer cancel()
	for to := c.Leader; ; {
		a := r.ask(ctx, to, q)
		if q.Node != c.Leader || a.State == done || a.State == rejected || task.Sleep(ctx, r.rt, minPause) != nil {
			return a
		}
		to = r.next(to, a)
	}
}

// downtime returns how long a peer has been unreachable, or 0 if it is reachable.
func (r *Reconciler) downtime(id node.NodeID) time.Duration {
	if id == r.cfg.Self || r.cfg.Network.Reaches(id) {
		return 0
	}
	return cmp.Or(r.cfg.Network.Downtime(id), r.rt.Elapsed(), 1) // a node without a known address has been down since this one started
}

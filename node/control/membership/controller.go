package membership

import (
	"cmp"
	"context"
	"slices"
	"time"

	"sqsd/node/control/controller"
	"sqsd/node/replica"
	"sqsd/node/task"
	"sqsd/node/topology"
)

const (
	// controllerInterval is how often an idle controller checks for work. It pauses for learnPause while learners catch up, and for minPause
	// after a change.
	controllerInterval = 3 * time.Second
	learnPause         = 200 * time.Millisecond
	// changesAtOnce is how many shards may change their membership concurrently.
	changesAtOnce = 8
)

// RunController maintains the node registry and rebalances replicas until ctx ends. It acts only while this node leads the registry's home.
// It stores no plan: each change follows from the registry and the current placement, so neither a crash nor a stale leader does harm.
func (r *Reconciler) RunController(ctx context.Context) {
	expectUntil := r.rt.Elapsed() // until then, a node that has asked to join is about to start
	for pause := controllerInterval; ; {
		if r.rt.Elapsed() < expectUntil {
			pause = min(pause, learnPause)
		}
		if task.PauseUnless(ctx, r.rt, pause, r.joining) {
			expectUntil = r.rt.Elapsed() + controllerInterval
		}
		if ctx.Err() != nil {
			return
		}

		var err error
		if pause, err = r.runControllerRound(ctx); err != nil {
			r.cfg.Logger.Debug("membership: cannot update the node registry", "reason", err)
		}
	}
}

// runControllerRound runs one round of the controller if this node is in charge, and returns the delay until the next round. The leader of
// shard 0 stays in charge until the control group has stored a newer registry, because the group's voters may not even know of it yet.
func (r *Reconciler) runControllerRound(ctx context.Context) (pause time.Duration, err error) {
	all, err := r.cfg.Replicas.GroupStatus()
	for _, s := range slices.Backward(all) { // the control group first: the registry in shard 0 may be outdated
		if !slices.Contains(homes, s.Shard) || !s.Leading {
			continue
		}
		switch stored, err := r.readLocal(s.Shard); {
		case err != nil:
			return controllerInterval, err
		case s.Shard == r.resolve(home), !r.known().Supersedes(stored):
			return r.placeNext(ctx, s)
		}
	}
	return controllerInterval, err
}

// placeNext updates the registry and starts the next membership changes, if any. led is the group that this node leads. It returns the
// delay until the next round.
func (r *Reconciler) placeNext(ctx context.Context, led replica.Status) (pause time.Duration, err error) {
	now := r.collectView(ctx)
	reconcile := func(rec *controller.Registry) bool {
		changed := rec.Reconcile(now, led.Members.Claims)
		return rec.RecordReplacements(now, r.Downtime, r.cfg.Settings.View().ReplaceAfter) || changed
	}

	rec, err := r.readLocal(led.Shard)
	if err == nil && (r.known().Supersedes(rec) || reconcile(rec.Clone()) || now.HasLearners()) { // promotions need the latest registry
		rec, err = r.updateRegistry(ctx, reconcile)
	}
	if err != nil {
		return controllerInterval, err
	}
	r.hear(rec)

	if rec.Home() != led.Shard && now.Control == nil {
		r.cfg.Logger.Info("moving the node registry from shard 0 to a new control group", "voters", rec.Control)
		return minPause, nil
	}
	if err := r.settleShards(ctx, rec, now); err != nil {
		r.cfg.Logger.Debug("membership: cannot record that a split is complete", "reason", err)
	}

	pause = controllerInterval
	changes := task.NewGroup(r.rt)
	defer changes.Wait()
	begin := func(c controller.Change) {
		r.cfg.Logger.Debug("membership: the controller requests a change", "shard", c.Shard, "change", desiredBy[c.Kind],
			"node", c.Member.Node(), "seen_down", now.Down, "seen_low_on_disk", now.LowDisk)
		changes.Go(func() { r.debug(c.Shard, r.carryOut(ctx, c).Text) })
	}

	if now.HasLearners() {
		pause = learnPause
		for _, c := range controller.Promotions(rec, now) {
			begin(c)
		}
	}

	now.LeaderZones = r.cfg.Settings.View().LeaderZones
	for range changesAtOnce {
		next, found := controller.NextChange(rec, now, r.Downtime, r.cfg.Settings.View().ReplaceAfter)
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

var desiredBy = map[replica.MemberChangeKind]desired{replica.AddMember: add, replica.PromoteMember: promote, replica.RemoveMember: drop}

// carryOut asks a shard's leader for a change. A leader that is to be removed only transfers leadership, so its successor is asked at once:
// the shard may prefer the old leader, and return to it before the controller's next round.
func (r *Reconciler) carryOut(ctx context.Context, c controller.Change) response {
	q := request{Shard: c.Shard, Desired: desiredBy[c.Kind], Node: c.Member.Node(), Member: c.Member, Keep: c.Keep}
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

// Downtime returns how long a peer has been unreachable, or 0 if it is reachable.
func (r *Reconciler) Downtime(id topology.NodeID) time.Duration {
	if id == r.cfg.Self || r.cfg.Network.Reaches(id) {
		return 0
	}
	// A node without a known address has been down since this one started.
	return cmp.Or(r.cfg.Network.Downtime(id), r.rt.Elapsed()-r.started, 1)
}

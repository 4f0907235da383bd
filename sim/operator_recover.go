package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/recovery"
	"sqsd/sim/internal/check"
)

// respond runs sqsd recover at any node until it finds nothing to do.
func (d *disaster) respond() {
	w := d.world
	d.running = true
	w.operator.try("recover", time.Minute, d.recover, func(err error) {
		if d.running = err != nil || w.Now() < d.struckAt+2*w.noticeTime(); d.running {
			w.After(w.operator.random.Duration(100*time.Millisecond, time.Second), d.respond)
			return
		}
		if w.splits.wanted > w.plan.cluster.first() && w.seen.Log.WasRecovered() {
			w.splits.request(oneOf(w.operator.random, w.cluster()...)) // the recovery may have undone the request
		}
		w.on.recovered.Publish(struct{}{})
	})
}

var errAgain = errors.New("the operator looks at the plan again")

// recover follows the plan, unless that names a node which the operator knows is not lost.
func (d *disaster) recover(ctx context.Context, at *process) error {
	plan, err := at.daemon.Recovery.Plan(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(plan.Lost, func(id node.NodeID) bool { return !slices.Contains(d.ids, id) && d.world.isInUse(id) }) {
		return fmt.Errorf("the plan declares nodes %v lost", plan.Lost)
	}
	if !plan.IsNeeded() && len(plan.Import) == 0 && len(d.importing) == 0 {
		return nil
	}
	if plan.IsNeeded() {
		d.tryLosingSurvivor(ctx, at, plan)
		err = d.confirm(plan)(ctx, at)
	}
	for _, shard := range plan.Import {
		if !slices.Contains(d.importing, shard) {
			d.importing = append(d.importing, shard)
		}
	}
	if err == nil && len(d.importing) > 0 {
		d.tryReading(ctx, at)
		if d.delaysImport() {
			return errAgain
		}
		err = d.restore(ctx, at)
	}
	return cmp.Or(err, errAgain)
}

// confirm returns the command that executes a plan.
func (d *disaster) confirm(plan *recovery.Plan) adminCommand {
	w, voters := d.world, d.world.voters()
	d.declared, d.confirmed = append(d.declared, plan.Lost...), plan.Lost
	w.on.RecoveryConfirmed.Publish(plan)
	return ensure("sqsd recover", func(ctx context.Context, at *process) error {
		progress := func(string) { w.on.recoveryStep.Publish(at) }
		return at.daemon.Recovery.Recover(ctx, recovery.Confirmation{Lost: plan.Lost, Shards: plan.ShardIDs(), Empty: true}, progress)
	}, func(*process) string {
		survivors := slices.DeleteFunc(w.sound(), func(p *process) bool {
			return !slices.Contains(voters, p.marker.Node) || slices.Contains(plan.Lost, p.marker.Node)
		})
		w.on.fenced.Publish(fencing{plan.Lost, survivors})
		return w.unlessRecovered(plan, survivors)
	})
}

// fencing is what a successful recovery has acknowledged: the running survivors reject the lost nodes.
type fencing struct {
	lost      []node.NodeID
	survivors []*process
}

// isInUse reports whether a machine of the cluster has a node ID, or is about to start with it.
func (w *World) isInUse(id node.NodeID) bool {
	p := w.byNode(id)
	return p != nil && p.inCluster() && id == p.ids[len(p.ids)-1] && (p.staged != nil || !p.isRejoining())
}

// unlessRecovered is the postcondition of sqsd recover: the lost nodes are fenced and recorded, and no group of the plan needs them.
func (w *World) unlessRecovered(plan *recovery.Plan, survivors []*process) string {
	groups := plan.ShardIDs()
	if plan.ControlGroup {
		groups = append(groups, node.ControlShard)
	}
	for _, group := range groups {
		voters := w.seen.Members.Of[group].Voters
		left := slices.DeleteFunc(slices.Clone(voters), func(id node.NodeID) bool { return slices.Contains(plan.Lost, id) })
		if len(left) < check.Quorum(len(voters)) {
			return fmt.Sprintf("%v has the voters %v, of which only %v are not lost", model.Shard(group), voters, left)
		}
	}
	for _, id := range plan.Lost {
		if !slices.Contains(w.seen.Registry.Latest.Lost(), id) {
			return fmt.Sprintf("the node registry does not list node %d as lost", id)
		}
		for _, p := range survivors {
			if !slices.Contains(p.daemon.Peers.Lost(), id) {
				return fmt.Sprintf("node %d has not fenced node %d", p.id, id)
			}
		}
	}
	return ""
}

// voters returns the voters of all groups.
func (w *World) voters() (all []node.NodeID) {
	for _, group := range w.groups() {
		all = append(all, w.seen.Members.Of[group].Voters...)
	}
	return all
}

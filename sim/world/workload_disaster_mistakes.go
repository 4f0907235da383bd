package world

import (
	"context"
	"slices"

	"sqsd/model"
	"sqsd/node/control/recovery"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// In runs with admin scenarios, the operator also tries what a recovery must reject, and takes its time.

// tryLosingSurvivor confirms a plan with a running node among the lost ones, which must fail before any node is fenced.
func (d *disaster) tryLosingSurvivor(ctx context.Context, at *process, plan *recovery.Plan) {
	const tryPercent = 30
	w := d.world
	id := at.metadata.Node
	if !w.plan.adminScenarios || at.isAbandoned() || d.isDeclared(id) || !w.operator.scenarios.Chance(tryPercent) {
		return
	}

	c := recovery.Confirmation{Lost: append(slices.Clone(plan.Lost), id), Shards: plan.ShardIDs(), Empty: true}
	hasFenced := func(p *process) bool { return slices.Contains(p.daemon.Peers.Lost(), id) }
	if at.daemon.Recovery.Recover(ctx, c, func(string) {}) == nil || slices.ContainsFunc(w.sound(), hasFenced) {
		engine.Violate(model.Durable, "", "sqsd recover has declared node %d lost, although it is running", at.id)
	}
}

// tryReading asks the shards that wait for an import for a queue, which they must not report as missing or half restored. Clients seldom
// do so: most are still waiting for the requests that the disaster has interrupted.
func (d *disaster) tryReading(ctx context.Context, at *process) {
	w := d.world
	r := w.imports.restores
	if !w.plan.adminScenarios {
		return
	}
	for _, shard := range r.waiting() {
		wait := r.waits[shard]
		name := oneOf(w.operator.scenarios, w.plan.work.queues...)
		_, err := at.daemon.Host.DoIn(ctx, shard, &wire.GetQueueAttributesRequest{QueueRef: refTo(name)})
		if (err == nil || err.Code == wire.QueueDoesNotExist) && wait != nil && r.waits[shard] == wait && !at.isAbandoned() {
			engine.Violate(model.Durable, name, "%v served GetQueueAttributes while it waited for an import", model.Shard(shard))
		}
	}
}

// delaysImport reports whether the operator lets an empty shard wait, until other shards have retried their transfers to it.
func (d *disaster) delaysImport() bool {
	w := d.world
	isRecent := func(wait *cause) bool { return w.Now() < wait.from+2*w.plan.cluster.callTimeout }
	return w.plan.adminScenarios && slices.ContainsFunc(d.waits, isRecent)
}

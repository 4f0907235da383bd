package sim

import (
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// routeCheck checks that every shard logs a complete split soon, and never an incomplete one. The specification requires that its
// transfers skip the old shard from then on.
type routeCheck struct {
	world  *World
	logged [groupIDs][]time.Duration // by source, then by shard: when the source logged that the shard's split is complete
}

func checkRoutes(w *World) *routeCheck {
	c := &routeCheck{world: w}
	w.on.Committed.Subscribe(c.follow)
	return c
}

func (c *routeCheck) follow(e event.Command) {
	w, logged := c.world, &c.logged[e.Shard]
	if split, ok := e.Commit.Request.(*model.Split); ok && split.Settled {
		if last := int(split.Shards) - 1; last >= len(w.splits.settled) || w.splits.settled[last] == engine.Forever {
			engine.Violate(model.AtomicMoves, "", "%v routes its transfers straight to %v, whose split is not complete", model.Shard(e.Shard),
				model.Shard(last))
		}
		for len(*logged) < int(split.Shards) {
			*logged = append(*logged, w.Now())
		}
		return
	}
	next, since := max(len(*logged), w.plan.cluster.first()), w.Now()-settling-w.plan.failover()
	if e.Shard == node.ControlShard || next == len(w.splits.settled) {
		return
	}
	if max(w.splits.settled[next], w.seen.Formats.UpgradedAt[e.Shard]) < since && w.wasAllConnected(since) && w.wasConnected(e.Shard, since) {
		engine.Violate(model.Live, "", "transfers from %v to %v still depend on its old shard, although the split was complete at %v",
			model.Shard(e.Shard), model.Shard(next), model.TrueTime(w.splits.settled[next]))
	}
}

// mayAwaitOldShard reports whether transfers may be waiting behind earlier ones that pass an old shard of their target. That needs faults
// which have left the old route no calm period between the source's switch and the inquiry.
func (c *routeCheck) mayAwaitOldShard(source node.ShardID, target uint32, q inquiry) bool {
	w, logged := c.world, c.logged[source]
	if int(target) < w.plan.cluster.first() || len(logged) == 0 {
		return false
	}
	isDisturbed := func(q inquiry) bool {
		for shard := target; int(shard) >= w.plan.cluster.first(); {
			if shard = w.plan.sharding().Parent(shard); w.causes.find(int(shard), q) != "" {
				return true
			}
		}
		return w.causes.find(int(source), q) != ""
	}
	for switched := logged[min(int(target), len(logged)-1)]; q.to >= switched+w.plan.failover(); {
		if !isDisturbed(q) {
			return false
		}
		q.from, q.to = q.from-time.Second, q.to-time.Second
	}
	return true
}

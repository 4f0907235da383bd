package sim

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// outboxCheck checks that only a fault stalls dead letters and copies on their way to a shard. A leader that rejected them for a limit
// would leave no trace in any log, and the responses that wait for them would give up.
//
// It also checks that a transfer names the backup barrier that preceded it. A backup exposes that only if the transfer overtakes the
// barrier's own command, and the fault that allows this excuses the failed backup.
type outboxCheck struct {
	*availability
	routes   *routeCheck
	outboxes []*outbox
	barriers [groupIDs]uint64 // the latest one in each log
}

// outbox is the progress of the dead letters, or of the copies, from one shard to another.
type outbox struct {
	from         node.ShardID
	to           uint32 // as in queue.OutboxPosition
	end, settled uint64
	source       string        // the queue or topic of the latest message
	since        time.Duration // when it last made progress, or had an excuse

	barrier, afterBarrier uint64 // the source had passed this barrier before the transfers from this number on
}

func (a *availability) checkOutboxes() {
	c := &outboxCheck{availability: a, routes: checkRoutes(a.world)}
	a.world.on.Committed.Subscribe(c.follow)
}

func (c *outboxCheck) follow(e event.Command) {
	w := c.world
	if w.seen.Log.WasRecovered() { // a recovery renumbers transfers
		return
	}
	for _, o := range c.outboxes {
		if o.settled >= o.end {
			o.since = w.Now()
		} else if stall := w.Now() - o.since; stall > w.plan.failover() {
			if !c.mayStall(o) {
				w.findings.Unavailable(o.source, "messages from %v to %v made no progress for %v, although neither had a fault",
					model.Shard(o.from), model.Shard(queue.TargetShard(o.to)), stall)
			}
			o.since = w.Now()
		}
	}
	c.checkBarrier(e)
	if settle, ok := e.Request.(*queue.SettleCommand); ok {
		if o, end := c.outbox(e.Shard, settle.To), settle.First+uint64(len(settle.Outcomes)); end > o.settled {
			o.settled, o.since = end, w.Now()
		}
	}
	for _, end := range append([]queue.OutboxPosition{e.Result.Transferred}, e.Result.Deliveries...) {
		if end.Next > 0 {
			o := c.outbox(e.Shard, end.To)
			o.end, o.source = end.Next, e.Request.Resource().Key()
			if o.barrier < c.barriers[e.Shard] {
				o.barrier, o.afterBarrier = c.barriers[e.Shard], end.Next
			}
		}
	}
}

func (c *outboxCheck) checkBarrier(e event.Command) {
	switch cmd := e.Request.(type) {
	case *queue.BarrierCommand:
		c.barriers[e.Shard] = max(c.barriers[e.Shard], cmd.Number)
	case *queue.AcceptCommand:
		for _, o := range c.outboxes {
			if uint32(o.from) == queue.Route(cmd.From).Shard() && o.to == cmd.To && cmd.First >= o.afterBarrier && cmd.Barrier < o.barrier {
				engine.Violate(model.AtomicMoves, o.source, "%v sent messages after backup barrier %d, but lets %v accept them before it",
					model.Shard(o.from), o.barrier, model.Shard(e.Shard))
			}
		}
	}
}

func (c *outboxCheck) outbox(from node.ShardID, to uint32) *outbox {
	i := slices.IndexFunc(c.outboxes, func(o *outbox) bool { return o.from == from && o.to == to })
	if i < 0 {
		i, c.outboxes = len(c.outboxes), append(c.outboxes, &outbox{from: from, to: to, since: c.world.Now()})
	}
	return c.outboxes[i]
}

// mayStall looks back by two call timeouts, after which a leader repeats a transfer that a fault has hit.
func (c *outboxCheck) mayStall(o *outbox) bool {
	w, target := c.world, queue.TargetShard(o.to)
	areCopies := target != o.to
	q := inquiry{from: o.since - 2*w.plan.cluster.callTimeout, to: w.Now(), delay: true, send: areCopies}
	if !c.wasStable(o.since) || w.plan.hasLoad() || areCopies && w.seen.Formats.Format4At[target] > o.since {
		return true
	}
	q.entry = w.machine(w.seen.Leaders.Latest[o.from])
	return w.causes.find(int(o.from), q) != "" || w.causes.find(int(target), q) != "" || c.routes.mayAwaitOldShard(o.from, target, q)
}

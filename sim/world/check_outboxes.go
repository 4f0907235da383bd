package world

import (
	"slices"
	"time"

	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
)

// outboxCheck checks that only a fault stalls dead letters and copies in transit to a shard. A leader that rejected them for a limit would
// leave no trace in any log, and the responses that wait for them would give up.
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
	from          topology.ShardID
	to            uint32 // as in queue.OutboxPosition
	end, settled  uint64
	source        string        // the queue or topic of the latest message
	since         time.Duration // when it last made progress, or had an excuse
	busySince     time.Duration // when it was last empty, or had an excuse
	settledBefore uint64        // the value of settled at busySince

	barrier, afterBarrier uint64 // the source had passed this barrier before the transfers from this number on

	switchEnd uint64        // the value of end when the source last learned of a complete split
	drainedAt time.Duration // when a transfer from before then was last settled
}

func (a *availability) checkOutboxes() {
	c := &outboxCheck{availability: a, routes: checkRoutes(a.world)}
	a.world.on.Committed.Subscribe(c.follow)
	a.world.on.RolledBack.Subscribe(func(event.Rollback) { c.outboxes = nil })
}

// transfersPerEpoch is how far a recovery advances the numbers of transfers.
const transfersPerEpoch = 1 << 44

func (c *outboxCheck) follow(e event.Command) {
	w := c.world
	for _, o := range c.outboxes {
		c.checkPace(o)
	}

	c.countBusyOutboxes(e)
	if !w.seen.Log.WasRecovered() { // a recovery may discard barriers
		c.checkBarrier(e)
	}

	if settle, ok := e.Request.(*queue.SettleCommand); ok {
		if o, end := c.outbox(e.Shard, settle.To), settle.First%transfersPerEpoch+uint64(len(settle.Outcomes)); end > o.settled {
			if o.settled < o.switchEnd {
				o.drainedAt = w.Now()
			}
			o.settled = end
			o.since = w.Now()
		}
	}

	if split, ok := e.Commit.Request.(*model.Split); ok && split.Settled {
		for _, o := range c.outboxes {
			if o.from == e.Shard {
				o.switchEnd = o.end
			}
		}
	}

	for _, end := range append([]queue.OutboxPosition{e.Result.Transferred}, e.Result.Copies...) {
		if end.Next > 0 {
			o := c.outbox(e.Shard, end.To)
			o.end = end.Next % transfersPerEpoch
			o.source = e.Request.Resource().Key()
			if o.barrier < c.barriers[e.Shard] {
				o.barrier = c.barriers[e.Shard]
				o.afterBarrier = end.Next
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

func (c *outboxCheck) outbox(from topology.ShardID, to uint32) *outbox {
	i := slices.IndexFunc(c.outboxes, func(o *outbox) bool { return o.from == from && o.to == to })
	if i < 0 {
		i = len(c.outboxes)
		c.outboxes = append(c.outboxes, &outbox{from: from, to: to, since: c.world.Now(), busySince: c.world.Now()})
	}
	return c.outboxes[i]
}

// checkPace checks that an outbox keeps moving, and settles a message per handover time on average. A backlog excuses rejected publishes,
// so slow delivery would otherwise excuse itself.
func (c *outboxCheck) checkPace(o *outbox) {
	w := c.world
	if o.settled < o.end {
		since := o.since
		moved := uint64(0)
		limit := w.plan.failover()
		if w.Now()-since <= limit {
			since = o.busySince
			moved = o.settled - o.settledBefore
			limit += time.Duration(moved) * w.plan.handover()
		}

		took := w.Now() - since
		if took <= limit || (took <= limit+4*w.plan.cluster.callTimeout && w.clients.underPressure(nil, since, w.Now())) {
			return
		}
		if !isExcused(w, lateTransfers{c, o, since}) {
			w.findings.Tolerable(model.Live, o.source,
				"%d messages moved from %v to %v in %v, although more were waiting and neither had a fault",
				moved, model.Shard(o.from), model.Shard(queue.TargetShard(o.to)), took)
		}
	}

	o.since = w.Now()
	o.busySince = w.Now()
	o.settledBefore = o.settled
}

// lateTransfers is an outbox that has been too slow since an instant.
type lateTransfers struct {
	*outboxCheck
	box   *outbox
	since time.Duration
}

// followOldRoute reports whether they have kept their order behind transfers from before a split, whose pace is checked too.
func (l lateTransfers) followOldRoute() bool {
	plan := &l.world.plan
	lane := l.box.to - queue.TargetShard(l.box.to)
	recently := max(l.since, l.world.Now()-plan.failover())
	for shard := queue.TargetShard(l.box.to); int(shard) >= plan.cluster.first(); {
		shard = plan.sharding().Parent(shard)
		isDraining := func(o *outbox) bool { return o.from == l.box.from && o.to == shard+lane && o.drainedAt > recently }
		if slices.ContainsFunc(l.outboxes, isDraining) {
			return true
		}
	}
	return false
}

// wereHindered looks back by two call timeouts, after which a leader retries a transfer that a fault has hit.
func (l lateTransfers) wereHindered() bool {
	w := l.world
	o := l.box
	target := queue.TargetShard(l.box.to)
	w.causes.update()

	areCopies := target != o.to
	recently := l.since - w.plan.handover()
	q := inquiry{from: l.since - 2*w.plan.cluster.callTimeout, to: w.Now(), delay: true, send: areCopies}
	q.entry = w.machine(w.seen.Leaders.Latest[o.from])

	hasNewLeader := func(shard int) bool {
		return slices.ContainsFunc(w.causes.shards[shard].leaders, func(l leadership) bool { return l.expected && l.from >= q.from })
	}
	switch {
	case w.causes.find(int(o.from), q) != "", w.causes.find(int(target), q) != "": // a fault at either end
		return true
	case l.routes.mayAwaitOldShard(o.from, target, q): // they may wait for the shard from which the target was split
		return true
	case hasNewLeader(int(o.from)), hasNewLeader(int(target)), w.disaster.running: // a change of leader, or a recovery
		return true
	}
	return w.splits.cutovers.wasFrozen("", inquiry{from: recently, to: q.to, delay: true})
}

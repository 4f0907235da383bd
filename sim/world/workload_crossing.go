package world

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Few random requests move a message to another shard, and a transfer takes milliseconds, so it rarely meets a split, a backup or a
// recovery. In a crossing run, clients keep sending dead letters between shards. Two queues share the first shard and leave it in the first
// split, and two others live in the next shards. Some disasters take only a target of these transfers.
//
// Blind spot: only a split slows transfers down.

var crossingWorkload = workload{setUp: countCrossings, probes: rarities{
	probeMoveAmidOutboxes:   {Default: 200, Moves: 80, Placement: 100, Recovery: 30},
	probeFreezeAmidOutboxes: {Moves: 200, Placement: 150, Recovery: 150},
	probeBackupOfFrozen:     {Default: 400, Moves: 100},
	probeBackupOfTransfers:  {Default: 200, Moves: 80, Recovery: 30},
	probeRecoveryInBackup:   {Recovery: 30},
}}

const (
	probeMoveAmidOutboxes   replica.Probe = "split: queues must move while dead letters are in transfer to several shards"
	probeFreezeAmidOutboxes replica.Probe = "split: queue frozen while several outboxes have entries"
	probeBackupOfFrozen     replica.Probe = "backup: a queue is frozen at the barrier"
	probeBackupOfTransfers  replica.Probe = "backup: plain file with messages in transfer"
	probeRecoveryInBackup   replica.Probe = "backup: a shard is recovered meanwhile"
)

// crossingSource is the shard with two queues.
const crossingSource = 0

// drawCrossing makes some runs crossing. They need a split with two other shards, or a disaster that can spare a shard.
func (p *Plan) drawCrossing(r engine.Random) {
	c := &p.cluster
	work := &p.work
	canSplit := c.later > 0 && c.first() >= 3
	canSpare := p.Profile == Recovery && c.placement.replicas > 0 && c.first() >= 2
	percent := 75
	if p.Profile == Placement { // all its runs have splits
		percent = 25
	}
	switch {
	case !canSplit && !canSpare, p.faultFree, p.idle.until != 0:
		return
	case p.dense && len(work.queues) < 4: // its features must meet in few queues
		return
	case !r.Chance(percent):
		return
	}

	work.crossing = true
	work.redriven = max(work.redriven, 30)
	work.weights[actDeleteQueue] = 0 // a transfer needs two queues; crossShards deletes some targets
	work.weights[actCreate] = max(work.weights[actCreate], 8)
	work.weights[actPoll] = min(work.weights[actPoll], 15) // a client that waits does nothing else
	work.queues = p.crossingQueues()
	if p.recreate.queue != "" {
		p.recreate.queue = oneOf(r, work.queues...)
	}

	if canSplit {
		c.slowTransfer = cmp.Or(c.slowTransfer, r.Duration(100*time.Millisecond, time.Second))
		c.slowSplit = cmp.Or(c.slowSplit, r.Duration(20*time.Millisecond, 150*time.Millisecond))
		p.coinciding.set(purging, r.Chance(30))
	}
}

// crossingQueues names four queues, which have the types of the plan's first two.
func (p *Plan) crossingQueues() (names []string) {
	sharding := p.sharding()
	shards := uint32(p.cluster.first())
	for i, shard := range []uint32{crossingSource, crossingSource, 1, min(2, shards-1)} {
		like := fmt.Sprintf("q%d", i)
		if wire.IsFIFO(p.work.queues[i%2%len(p.work.queues)]) {
			like += ".fifo"
		}
		names = append(names, variantOf(like, func(name string) bool {
			return sharding.First(name) == shard && (shard != crossingSource || sharding.Next(name, shard) == shards)
		}))
	}
	return names
}

// crossShards sometimes sends a message, and receives it until it moves to another shard. It reports whether it has begun to.
func (c *client) crossShards() bool {
	const keepTargetPercent = 95
	w := c.world
	if !w.plan.work.crossing || c.readsCounters {
		return false
	}
	sources := w.plan.work.queues
	percent := 5
	switch {
	case w.splits.beginsToMove(crossingSource):
		sources = sources[:2]
		percent = 60
	case w.plan.Profile == Recovery:
		percent = 15
	}
	if !c.random.Chance(percent) {
		return false
	}

	source := oneOf(c.random, sources...)
	c.callInTurn(c.deadLetter(source, c.elsewhere(source), !c.random.Chance(keepTargetPercent)), c.pause)
	return true
}

// deadLetter returns the requests that make a new message a dead letter. If it is to be rejected, its target is deleted meanwhile.
func (c *client) deadLetter(source, target string, rejected bool) []wire.Request {
	receive := func() wire.Request {
		return &wire.ReceiveMessageRequest{
			QueueRef: refTo(source), MaxNumberOfMessages: wire.Int(10), VisibilityTimeout: wire.Int(0), WaitTimeSeconds: wire.Int(0),
		}
	}
	requests := []wire.Request{
		setAttribute(source, wire.AttrRedrivePolicy, redriveAtOnce(target)),
		&wire.SendMessageRequest{QueueRef: refTo(source), NewMessage: c.newMessage(source)},
		receive(),
	}

	if !rejected {
		return append(requests, receive())
	}
	recreate := &wire.CreateQueueRequest{QueueName: target, Attributes: c.firstSettings(target)}
	return append(requests, &wire.DeleteQueueRequest{QueueRef: refTo(target)}, receive(), recreate)
}

func countCrossings(w *World) {
	w.on.Viewed.Subscribe(func(e event.View) {
		if slices.ContainsFunc(w.splits.cutovers.frozen, func(f cutover) bool { return f.shard == e.At.Shard && f.to == engine.Forever }) {
			w.probe(probeBackupOfFrozen)
		}
	})
	w.on.RolledBack.Subscribe(func(event.Rollback) {
		if w.backups.running > 0 {
			w.probe(probeRecoveryInBackup)
		}
	})
}

// countBusyOutboxes counts the probes of a split that meets several outboxes with entries.
func (c *outboxCheck) countBusyOutboxes(e event.Command) {
	var all, withMoves int
	for _, o := range c.outboxes {
		if o.from == e.Shard && o.settled < o.end {
			all++
			if !queue.Route(o.to).CarriesCopies() {
				withMoves++
			}
		}
	}

	if _, freezes := e.Request.(*queue.FreezeCommand); freezes && e.Result.Err == nil && all > 1 {
		c.world.probe(probeFreezeAmidOutboxes)
	}
	split, isSplit := e.Request.(*queue.SplitCommand)
	beginsMoving := isSplit && split.Migrate
	if withMoves > 1 && (beginsMoving || c.world.splits.cutovers.copying[e.Shard] != "") {
		c.world.probe(probeMoveAmidOutboxes)
	}
}

package world

import (
	"slices"
	"time"

	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// probeStaleCutover is the probe at which a deposed leader's cutover is applied while the next queue is being copied.
const probeStaleCutover replica.Probe = "split: stale cutover during the next copy"

// cutovers are the periods in which queues were frozen by a split.
type cutovers struct {
	world   *World
	copying []string  // by shard: the queue that is leaving
	done    []uint64  // by shard: the number of the latest cutover
	copies  []cutover // from the start of each copy to its cutover
	frozen  []cutover

	copied   map[copiedKey]bool
	copiedAt time.Duration // when a chunk last had a new key
	copyTime time.Duration // the total time that such chunks took
}

// copiedKey is a key of a queue that has reached a new shard.
type copiedKey struct {
	shard      topology.ShardID
	queue, key string
}

type cutover struct {
	queue        string
	shard        topology.ShardID
	from, to     time.Duration
	first, last  uint64         // the log entries that began and ended it
	parts        int            // the parts copied in this period
	backlog      int            // the parts that writes, load or a fault had left for the freeze
	wasDisturbed bool           // isDisturbed held at its start, so the freeze may have preceded the end of the copy
	cursors      map[string]int // how many parts began at each key
}

// newCutover begins a period for the queue that is leaving a shard.
func (c *cutovers) newCutover(shard topology.ShardID, index uint64) cutover {
	return cutover{
		queue: c.copying[shard], shard: shard, from: c.world.Now(), to: engine.Forever, first: index,
		cursors: map[string]int{}, wasDisturbed: c.isDisturbed(),
	}
}

// isDisturbed reports whether load or a fault can have made a leader retry a step of a split, or start it again.
func (c *cutovers) isDisturbed() bool {
	w := c.world
	return w.plan.hasLoad() || w.disaster.strikes > 0 || (!w.plan.faultFree && w.causes.follows(2*w.plan.cluster.callTimeout))
}

// notePart counts a part and one retry of it, so that a copy which repeats itself does not prolong its excuse.
func (c *cutovers) notePart(f *cutover, part *queue.IngestCommand) {
	f.cursors[part.After]++
	if f.cursors[part.After] > 2 && !c.isDisturbed() {
		return
	}
	f.parts++
	if len(part.Changed) > 0 || part.Last || f.wasDisturbed || c.isDisturbed() {
		f.backlog++
	}
}

// inProgress returns the copies and freezes of a shard that have not ended.
func (c *cutovers) inProgress(shard topology.ShardID) (open []*cutover) {
	for _, all := range [][]cutover{c.copies, c.frozen} {
		for i := range all {
			if f := &all[i]; f.shard == shard && f.to == engine.Forever {
				open = append(open, f)
			}
		}
	}
	return open
}

// note follows the committed commands of splits.
func (c *cutovers) note(e event.Command) {
	shard := e.Shard
	switch cmd := e.Request.(type) {
	case *queue.CopyCommand:
		if c.copying[shard] == "" {
			c.copying[shard] = cmd.QueueName
			c.world.faults.seeCopy(shard, cmd.QueueName)
			c.copies = append(c.copies, c.newCutover(shard, e.At.Index))
		}
	case *queue.FreezeCommand:
		if e.Result.Err == nil {
			c.frozen = append(c.frozen, c.newCutover(shard, e.At.Index))
			c.world.splits.seeFreeze(shard)
		}
	case *queue.IngestCommand:
		parent := topology.ShardID(c.world.plan.sharding().Parent(uint32(shard)))
		for _, f := range c.inProgress(parent) {
			c.notePart(f, cmd)
		}
		for _, k := range cmd.Keys {
			c.noteKey(copiedKey{shard, c.copying[parent], k.Key})
		}
	case *queue.CutoverCommand:
		if cmd.Number > c.done[shard] {
			c.copying[shard] = ""
			c.done[shard] = cmd.Number
			c.world.splits.noteCutover()
			for _, f := range c.inProgress(shard) {
				f.to = c.world.Now()
				f.last = e.At.Index
			}
		} else if c.copying[shard] != "" {
			c.world.probe(probeStaleCutover)
		}
	}
}

// rollBack ends a shard's periods, and begins those again that were in progress at the last entry that a recovery has kept.
func (c *cutovers) rollBack(e event.Rollback) {
	if e.Shard == topology.ControlShard {
		return
	}

	c.copying[e.Shard] = ""
	for _, all := range []*[]cutover{&c.copies, &c.frozen} {
		for i := range *all {
			f := &(*all)[i]
			if f.shard != e.Shard {
				continue
			}

			continues := f.first <= e.Kept && (f.to == engine.Forever || f.last > e.Kept)
			f.to = min(f.to, c.world.Now())
			if f.last > e.Kept {
				f.last = 0 // the entry is gone
			}

			if continues {
				c.copying[e.Shard] = f.queue
				*all = append(*all, c.newCutover(e.Shard, f.first))
			}
		}
	}
}

// noteKey adds to the copy time. A key counts once, and for no longer than a prompt request, so a copy that repeats itself or stalls gains
// nothing by it.
func (c *cutovers) noteKey(k copiedKey) {
	if now := c.world.Now(); !c.copied[k] {
		c.copyTime += min(now-c.copiedAt, c.world.plan.promptness())
		c.copied[k] = true
		c.copiedAt = now
	}
}

// wasFrozen reports whether a cutover of a queue, or of any if that is "", explains a delay. It explains a failure only if writes had
// outpaced the copy.
func (c *cutovers) wasFrozen(queue string, q inquiry) bool {
	return slices.ContainsFunc(c.frozen, func(f cutover) bool {
		if f.queue != queue && queue != "" {
			return false
		}
		return f.from <= q.to && q.from <= c.excusesUntil(f) && (q.delay || f.backlog > manyParts)
	})
}

// meetsCutover reports whether the request's queue was frozen, or another one that it names and must read.
func (a *availability) meetsCutover(op *operation, q inquiry) bool {
	c := &a.world.splits.cutovers
	other := redriveTargetOf(op.Request)
	if move, ok := op.Request.(*wire.StartMessageMoveTaskRequest); ok {
		other = move.Destination
	}
	return c.wasFrozen(op.Request.Resource().Key(), q) || (other != "" && c.wasFrozen(other, q))
}

// meetsLongCopy reports whether a split may have throttled a send. That excuses a timeout too: the throttle may use half of the call
// timeout, and a backlog, a cutover or a slow link the rest. Only node's unit tests check that it rejects a send in time.
func (a *availability) meetsLongCopy(op *operation, q inquiry) bool {
	c := &a.world.splits.cutovers
	return wire.IsSend(op.Request) && slices.ContainsFunc(c.copies, func(f cutover) bool {
		return f.queue == op.Request.Resource().Key() && f.from+c.world.plan.cluster.callTimeout <= q.to && q.from <= c.excusesUntil(f)
	})
}

// manyParts is how many parts a cutover copies at most, unless the copy was outpaced.
const manyParts = 3

// copiedQueue returns the queue that a split is copying from or to a shard, or "".
func (c *cutovers) copiedQueue(shard int) string {
	for from, name := range c.copying {
		if name != "" && (from == shard || int(c.world.plan.sharding().Next(name, uint32(from))) == shard) {
			return name
		}
	}
	return ""
}

package world

import (
	"slices"
	"strconv"
	"time"

	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// Clients make queues keep their deleted messages, list those and restore them, amid the run's faults, splits, backups and repairs. They
// also have FIFO queues redeliver messages alone. Before the drain, an operator lists what is kept, in some runs until it has expired.
// Low disks cause evictions, and so does a quota in the team scenario.
//
// Blind spots: no kept message meets a burst of load or a held expiry, and only the one in the team scenario is encrypted.

var keptWorkload = workload{
	stream: "kept messages", setUp: checkEvictions, check: watchKept,
	draw: func(p *Plan, r engine.Random) {
		p.work.keeps = p.Profile != Lite && p.solo.until == 0 && !p.hasLoad() && r.Chance(p.byDensity(20, 40))
	},
	probes: rarities{
		queue.ProbeUndeleted:   {Default: 60, Moves: 60},
		queue.ProbeKeptExpired: {Default: 80, Moves: 80},
		queue.ProbeKeptEvicted: {Default: 300},
	},
}

// canKeep reports whether the run has kept messages, and its format allows them by now.
func (w *World) canKeep() bool { return w.plan.work.keeps && w.upgradeIsKnown() }

// keptFollowUp returns the next request of a client that deletes a message, finds it and restores it, or nil. It may repeat an undelete
// or use an earlier peek, and may forget to pause a FIFO queue.
func (c *client) keptFollowUp(op *operation) wire.Request {
	if w := c.world; !w.canKeep() || w.clients.stopped || !op.Succeeded() {
		return nil
	}

	ref := refTo(op.Request.Resource().Name)
	switch r := op.Request.(type) {
	case *wire.CreateQueueRequest:
		return c.keptSetting(ref, 70)
	case *wire.ReceiveMessageRequest:
		if op.hasMessages() && c.random.Chance(40) {
			return c.withHandles(oneOf(c.random, actDelete, actDeleteBatch))
		}
		return c.keptSetting(ref, 10)
	case *wire.DeleteMessageRequest, *wire.DeleteMessageBatchRequest, *wire.PurgeQueueRequest:
		if c.random.Chance(50) {
			return c.peekDeleted(ref)
		}
	case *wire.UndeleteRequest:
		if c.random.Chance(30) {
			return c.undelete()
		}
	case *wire.SetQueueAttributesRequest:
		if _, pauses := r.Attributes.Get(wire.AttrPaused); pauses && c.lastKept != nil {
			return c.undelete()
		}
	case *wire.PeekRequest:
		if r.Deleted {
			return c.afterKeptPeek(op, *r)
		}
	}
	return nil
}

// keptSetting returns a change of a queue's period or of its redeliveries with the given probability, and otherwise nil.
func (c *client) keptSetting(ref wire.QueueRef, percent int) wire.Request {
	if !c.random.Chance(percent) {
		return nil
	}

	tags := wire.Pairs{{Name: wire.KeepDeletedTag, Value: oneOf(c.random, "1m", "1m", "60", "64s", "1h", "14d", "off")}}
	if wire.IsFIFO(ref.Name) && c.random.Chance(50) {
		tags = tags.With(wire.RedeliveryTag, oneOf(c.random, "alone", "alone", "Alone", "together"))
	}
	if c.random.Chance(10) {
		return &wire.UntagQueueRequest{QueueRef: ref, TagKeys: wire.Names{oneOf(c.random, tags...).Name}}
	}
	return &wire.TagQueueRequest{QueueRef: ref, Tags: tags}
}

func (c *client) peekDeleted(ref wire.QueueRef) wire.Request {
	return &wire.PeekRequest{QueueRef: ref, Deleted: true, MaxResults: wire.Int(oneOf[int32](c.random, 2, 10, wire.MaxPeekResults))}
}

// afterKeptPeek continues the listing, narrows it at the instant of a delete, or begins to restore its messages.
func (c *client) afterKeptPeek(op *operation, next wire.PeekRequest) wire.Request {
	got := op.Response.(*wire.PeekResponse)
	if len(got.Messages) == 0 {
		return c.keptSetting(refTo(next.Name), 50)
	}

	text, _ := oneOf(c.random, got.Messages...).Message.Attributes.Get(wire.AttrDeletedAt)
	at, _ := strconv.ParseInt(text, 10, 64)
	switch n := c.random.IntN(100); {
	case got.More && n < 50:
		next.After = got.Messages[len(got.Messages)-1].Position
		return &next
	case n >= 85:
		next.Since = wire.Time(at) + oneOf[wire.Time](c.random, -1000, 0, 1)
		next.Until = next.Since + oneOf[wire.Time](c.random, 1, 1000)
		return &next
	}

	if c.lastKept == nil || c.random.Chance(80) {
		c.lastKept = op
	}
	if name := c.lastKept.Request.Resource().Name; wire.IsFIFO(name) && c.random.Chance(85) {
		return pauseRequest(refTo(name), "200ms")
	}
	return c.undelete()
}

// undelete names some messages of the client's peek, possibly twice or at a wrong position. Positions are relative; see placeKept.
func (c *client) undelete() wire.Request {
	seen := c.lastKept.Response.(*wire.PeekResponse).Messages
	r := &wire.UndeleteRequest{QueueRef: refTo(c.lastKept.Request.Resource().Name)}
	for range c.random.Between(1, min(len(seen)+1, c.world.plan.work.batch)) {
		id := messageReference(c.lastKept.ID, 1+c.random.IntN(len(seen)))
		r.Messages = append(r.Messages, wire.MessageRef{ID: id, Position: oneOf[uint64](c.random, 0, 0, 0, 0, 0, 0, 0, 1)})
	}
	return r
}

// placeKept adds the peeked positions to a resolved undelete. A script cannot hold them, because they depend on the timing of the run.
func (c *clients) placeKept(script, resolved *wire.UndeleteRequest) {
	for i, ref := range script.Messages {
		step, _ := parseReference(ref.ID)
		if got, ok := c.answers[step].(*wire.PeekResponse); ok {
			for _, m := range got.Messages {
				if m.Message.MessageID == resolved.Messages[i].ID {
					resolved.Messages[i].Position += m.Position
				}
			}
		}
	}
}

// watchKept lists the kept messages of every queue, in some runs again and again until the short periods have ended.
func watchKept(w *World) {
	const watchPercent, watchTime = 30, 70 * time.Second
	if !w.canKeep() {
		return
	}

	r := w.stream("watching kept messages")
	end := w.Now()
	if r.Chance(watchPercent) {
		end += watchTime
	}

	operator := &drainer{client: newClient(w, len(w.clients.all))}
	for ; ; w.Until(w.Now()+r.Duration(0, 8*time.Second), nil) {
		for _, name := range w.plan.work.queues {
			isDone := false
			operator.mustCall(operator.client.peekDeleted(refTo(name)), func(*operation) { isDone = true })
			if !w.Until(w.Now()+w.emptying(), func() bool { return isDone }) {
				engine.Violate(model.Live, name, "a healthy cluster does not list the deleted messages")
			}
		}
		if w.Now() >= end {
			return
		}
	}
}

// quotaQueue is the only queue whose kept messages exceed a quota, once it has had quotaSends sends.
const (
	quotaQueue = "team-c-kept"
	quotaSends = 4
)

// checkEvictions checks that each eviction has a cause: a quota that is exceeded, or a disk that was low when a leader may have decided.
func checkEvictions(w *World) {
	sends := 0
	w.on.Committed.Subscribe(func(e event.Command) {
		if wire.IsSend(e.Request) && e.Request.Resource().Key() == quotaQueue {
			sends++
		}
		evict, ok := e.Request.(*queue.EvictCommand)
		if !ok || (evict.QueueName == quotaQueue && sends >= quotaSends) {
			return
		}

		since := w.Now() - w.plan.failover() - w.noticeTime()
		if !w.wasConnected(e.Shard, since) {
			since = 0 // the command, or the news of free space, may have been delayed
		}
		if !slices.ContainsFunc(w.processes, func(p *process) bool { return !p.hadSpace(since) || p.diskLimit.wasEverSet }) {
			engine.Violate(model.Durable, evict.QueueName, "kept messages were evicted, although no quota was exceeded and no disk was low")
		}
	})
}

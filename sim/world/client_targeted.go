package world

import (
	"fmt"
	"slices"
	"time"

	"sqsd/model/lists"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// In a targeted run, clients aim at windows that random requests rarely hit:
//
//   - They send to a node that has just started, and knows neither the leader nor the format of some shards.
//   - They lose the responses to sends during a split, and retry once the queue has moved.
//   - They send to a FIFO queue that is still applying a shorter delay in steps.

// drawTargeted makes some runs targeted. With a replication factor, such a run also has stale removals.
func (p *Plan) drawTargeted(r engine.Random) {
	percent := 5
	if p.Profile == Placement {
		percent = 30
	}
	if p.faultFree && p.cluster.later > 0 { // only a prompt split completes within the backoff of a retry
		percent = 70
	}

	p.work.targeted = p.solo.until == 0 && r.Chance(percent)
	if p.work.targeted && !p.faultFree && slices.ContainsFunc(p.work.queues, wire.IsFIFO) {
		p.cluster.limits.DueBatch = 4 // a shorter delay must take many steps
	}
	if p.work.targeted && p.Profile == Placement && !p.faultFree {
		p.extraSteps = append(p.extraSteps, FaultEvent{At: time.Second, Kind: faultStaleRemovals, Duration: p.Chaos})
	}
}

func (c *client) isTargeting() bool {
	return c.world.plan.work.targeted && !c.world.clients.stopped && !c.readsCounters
}

// coldNode returns a node that has just started, if the client aims at one.
func (c *client) coldNode() *process {
	const coldFor = 300 * time.Millisecond
	return lists.Find(c.world.processes, func(p *process) bool {
		return c.isTargeting() && p.acceptsClients() && p.startedAt > 0 && c.world.Now() < p.startedAt+coldFor
	})
}

// straddlesSplit reports whether the client aims at retrying a request after the split that is in progress.
func (c *client) straddlesSplit(req wire.Request) bool {
	w := c.world
	return c.isTargeting() && wire.IsSend(req) && w.splits.settled[w.shards()-1] == engine.Forever
}

// shortenDelay sometimes delays a burst of messages in one FIFO group, ends the delay, and sends more. It reports whether it has begun to.
func (c *client) shortenDelay() bool {
	const burstPercent = 2
	if !c.isTargeting() || !c.random.Chance(burstPercent) {
		return false
	}
	name := c.queueName()
	if !wire.IsFIFO(name) {
		return false
	}

	ref := refTo(name)
	delay := func(seconds string) wire.Request { return setAttribute(name, wire.AttrDelaySeconds, seconds) }
	send := func(messages int) wire.Request {
		r := &wire.SendMessageBatchRequest{QueueRef: ref}
		for i := range messages {
			m := c.plainMessage()
			m.MessageGroupID = "g0"
			m.MessageDeduplicationID = fmt.Sprintf("d-%d-%d", c.id, c.sent)
			r.Entries = append(r.Entries, wire.SendMessageBatchEntry{ID: fmt.Sprintf("e%d", i), NewMessage: m})
		}
		validateEntries(r)
		return r
	}

	requests := []wire.Request{delay("2")}
	for range 5 {
		requests = append(requests, send(wire.MaxBatchEntries))
	}
	counters := &wire.GetQueueAttributesRequest{QueueRef: ref, AttributeNames: []string{"All"}}
	c.callInTurn(append(requests, delay("0"), send(1), counters), c.pause)
	return true
}

// callInTurn sends each request once the previous one has ended.
func (c *client) callInTurn(requests []wire.Request, then func()) {
	if len(requests) == 0 || c.world.clients.stopped {
		then()
		return
	}
	c.call(requests[0], func() { c.callInTurn(requests[1:], then) })
}

package world

import (
	"time"

	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// soloPlan is a period in which one client has exclusive use of a shard. Every command advances the replicated time, so nothing stays
// overdue for long in a busy shard. Here a receive or a read must detect due work itself.
type soloPlan struct {
	from, until time.Duration // both 0 if there is none
	client      int
	queue       string // the queue that the client receives from
	allShards   bool   // the other clients use no shard at all
}

// drawSolo puts the solo period into the middle of a run, or into the second half of its idle period, where messages expire.
func (p *Plan) drawSolo(r engine.Random) {
	h := soloPlan{client: r.IntN(4), queue: oneOf(r, p.work.queues...), allShards: r.Chance(50)}
	length := r.Duration(2*time.Second, 5*time.Second)

	switch {
	case p.Profile == Upgrade: // its scheduled faults would disturb the period
		return
	case p.dense, p.idle.expiring, p.Profile == Placement: // splits advance the replicated time
		return
	case p.idle.until > 0:
		h.from, h.until = max(p.idle.from, p.idle.until-retention/2), p.idle.until
		p.cluster.limits.MaxInFlight = oneOf(r, 3, 20) // the client reaches this limit
	case r.Chance(30):
		h.from = r.Duration(p.Chaos/3, p.Chaos*2/3)
		h.until = h.from + length
		p.Chaos += length
	default:
		return
	}
	p.solo = h
}

func (w *World) isSolo() bool { return w.Now() >= w.plan.solo.from && w.Now() < w.plan.solo.until }

// isSolo reports whether this client currently has exclusive use of the shard.
func (c *client) isSolo() bool { return c.world.isSolo() && c.id == c.world.plan.solo.client }

// disturbsSolo reports whether a request would advance the time of a shard that is reserved for the solo client.
func (w *World) disturbsSolo(req wire.Request) bool {
	h := &w.plan.solo
	sharding := w.plan.sharding()
	return w.isSolo() && (h.allShards || req.Resource().Name == "" || sharding.First(req.Resource().Key()) == sharding.First(h.queue))
}

// waitBeforeSolo shortens a long poll so that it ends before the solo period.
func (w *World) waitBeforeSolo(seconds int32) int32 {
	if w.Now() >= w.plan.solo.until {
		return seconds
	}
	return min(seconds, int32(max(0, w.plan.solo.from-w.Now())/time.Second))
}

// goOnSolo receives until no message is visible, and then at random intervals.
func (c *client) goOnSolo() {
	c.call(c.soloRequest(), func() {
		rest := c.random.Duration(10*time.Millisecond, 700*time.Millisecond)
		if c.latest.hasMessages() {
			rest = 0
		}
		c.wait(rest, c.nextCall)
	})
}

func (op *operation) hasMessages() bool { return len(inspect.Received(op.Response)) > 0 }

// soloRequest draws a request for the solo period. During an idle period the client holds messages until they expire, so that only expiry
// frees capacity under the in-flight limit.
func (c *client) soloRequest() wire.Request {
	name := c.world.plan.solo.queue
	inLull := c.world.plan.idle.until > 0
	ref := refTo(name)
	timeout := int32(c.random.Between(1, 2))
	if inLull {
		timeout = beyondRetention
	}

	switch {
	case inLull && c.random.Chance(10):
		return setAttribute(name, wire.AttrMessageRetentionPeriod, "60")
	case c.random.Chance(15):
		return &wire.GetQueueAttributesRequest{QueueRef: ref, AttributeNames: []string{"All"}}
	case c.random.Chance(15):
		out := c.newMessage(name)
		if !wire.IsFIFO(name) {
			out.DelaySeconds = wire.Int(1)
		}
		return &wire.SendMessageRequest{QueueRef: ref, NewMessage: out}
	}
	return &wire.ReceiveMessageRequest{
		QueueRef: ref, MaxNumberOfMessages: wire.Int(10), WaitTimeSeconds: wire.Int(0), VisibilityTimeout: wire.Int(timeout),
	}
}

// recreatePlan is a period in which a queue is repeatedly deleted and recreated, while clients receive from it and send to it. They call at
// the same instants, so that a deletion and the next creation are often applied together.
type recreatePlan struct {
	from, until time.Duration // both 0 if there is none
	queue       string
}

const recreateEvery = 50 * time.Millisecond

// drawRecreate puts the period into the first third of some runs.
func (p *Plan) drawRecreate(r engine.Random) {
	const runPercent = 25
	if !r.Chance(runPercent) || p.idle.expiring {
		return
	}

	from := r.Duration(2*time.Second, 3*time.Second)
	if r.Chance(50) {
		p.cluster.limits.DeletedQueueWindow = 0 // otherwise few creations would succeed
	}
	p.recreate = recreatePlan{from: from, until: from + r.Duration(time.Second, 2*time.Second), queue: oneOf(r, p.work.queues...)}
}

func (w *World) isRecreating() bool {
	return w.Now() >= w.plan.recreate.from && w.Now() < w.plan.recreate.until
}

func (c *client) recreateStep() {
	name := c.world.plan.recreate.queue
	ref := refTo(name)
	goOn := func() { c.wait(recreateEvery-c.world.Now()%recreateEvery, c.nextCall) }

	switch n := c.random.IntN(100); {
	case c.id%2 == 1:
		c.call(&wire.ReceiveMessageRequest{QueueRef: ref, WaitTimeSeconds: wire.Int(int32(c.random.Between(1, 3)))}, goOn)
	case n < 35:
		c.call(&wire.DeleteQueueRequest{QueueRef: ref}, func() { c.createAgain(name, goOn) })
	case n < 80:
		c.call(c.createRequest(name), goOn)
	default:
		c.call(&wire.SendMessageRequest{QueueRef: ref, NewMessage: c.newMessage(name)}, goOn)
	}
}

func (c *client) createRequest(name string) wire.Request {
	return &wire.CreateQueueRequest{QueueName: name, Attributes: c.firstSettings(name)}
}

// createAgain recreates a queue as soon as its name is reusable. It starts slightly early, while the request is still rejected.
func (c *client) createAgain(name string, then func()) {
	const early = 20 * time.Millisecond
	window := time.Duration(c.world.plan.cluster.limits.DeletedQueueWindow) * time.Millisecond
	attempts := 10

	var try func()
	try = func() {
		if c.world.clients.stopped {
			return
		}
		attempts--
		c.call(c.createRequest(name), func() {
			if err := c.latest.Err; attempts > 0 && !c.world.clients.stopped && err != nil && err.Code == wire.QueueDeletedRecently {
				try()
				return
			}
			then()
		})
	}

	c.wait(max(0, window-early), try)
}

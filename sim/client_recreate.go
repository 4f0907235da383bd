package sim

import (
	"time"

	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// recreatePlan is a period in which a queue is deleted and created again and again, while clients receive from it and send to it.
// They call at the same instants, so that a deletion and the next creation are often applied together.
type recreatePlan struct {
	from, until time.Duration // both 0 if there is none
	queue       string
}

const recreateEvery = 50 * time.Millisecond

// drawRecreate puts the period into the first third of some runs.
func (p *Plan) drawRecreate(r engine.Random) {
	if !r.Chance(25) || p.idle.expiring {
		return
	}
	from := r.Duration(2*time.Second, 3*time.Second)
	if r.Chance(50) {
		p.cluster.limits.DeletedQueueWindow = 0 // else few creations would succeed
	}
	p.recreate = recreatePlan{from: from, until: from + r.Duration(time.Second, 2*time.Second), queue: oneOf(r, p.work.queues...)}
}

func (w *World) isRecreating() bool {
	return w.Now() >= w.plan.recreate.from && w.Now() < w.plan.recreate.until
}

func (c *client) recreateStep() {
	name := c.world.plan.recreate.queue
	ref := wire.QueueRef{QueueURL: name, Name: name}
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

// createAgain creates a queue as soon as its name may be used again. It begins a little earlier, when that is still refused.
func (c *client) createAgain(name string, then func()) {
	const early = 20 * time.Millisecond
	window := time.Duration(c.world.plan.cluster.limits.DeletedQueueWindow) * time.Millisecond
	attempts := 10
	var try func()
	try = func() {
		if c.world.clients.stopped {
			return
		}
		var op *operation
		attempts--
		op = c.call(c.createRequest(name), func() {
			if attempts > 0 && !c.world.clients.stopped && op.Err != nil && op.Err.Code == wire.QueueDeletedRecently {
				try()
				return
			}
			then()
		})
	}
	c.wait(max(0, window-early), try)
}

package sim

import (
	"time"

	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// soloPlan is a period in which one client has a shard to itself. Every command moves the replicated time on, so that in a busy
// shard nothing is overdue for long. Here a receive or a read must find by itself what is due.
type soloPlan struct {
	from, until time.Duration // both 0 if there is none
	client      int
	queue       string // that it receives from
	allShards   bool   // the other clients use no shard at all
}

// drawSolo puts the solo period into the middle of a run, or into the second half of its idle period, where messages expire.
func (p *Plan) drawSolo(r engine.Random) {
	h := soloPlan{client: r.IntN(4), queue: oneOf(r, p.work.queues...), allShards: r.Chance(50)}
	length := r.Duration(2*time.Second, 5*time.Second)
	switch {
	case p.dense, p.idle.expiring, p.Profile == Placement: // whose splits move time on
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

// isSolo says that this client has the shard to itself now.
func (c *client) isSolo() bool { return c.world.isSolo() && c.id == c.world.plan.solo.client }

// disturbsSolo says that a request would move time on in a shard that one client has to itself.
func (w *World) disturbsSolo(req wire.Request) bool {
	h, sharding := &w.plan.solo, w.plan.sharding()
	return w.isSolo() && (h.allShards || req.Resource().Name == "" || sharding.First(req.Resource().Key()) == sharding.First(h.queue))
}

// waitBeforeSolo shortens a long poll so that it ends before the solo period.
func (w *World) waitBeforeSolo(seconds int32) int32 {
	if w.Now() >= w.plan.solo.until {
		return seconds
	}
	return min(seconds, int32(max(0, w.plan.solo.from-w.Now())/time.Second))
}

// goOnSolo receives until nothing is visible any more, and then now and then.
func (c *client) goOnSolo() {
	var op *operation
	op = c.call(c.soloRequest(), func() {
		rest := c.random.Duration(10*time.Millisecond, 700*time.Millisecond)
		if op.hasMessages() {
			rest = 0
		}
		c.wait(rest, c.nextCall)
	})
}

func (op *operation) hasMessages() bool {
	got, ok := op.Response.(*wire.ReceiveMessageResponse)
	return ok && len(got.Messages) > 0
}

// soloRequest draws what the client calls in the solo period. If that is in an idle period, it holds messages until they expire:
// that alone makes room at the limit of messages in flight.
func (c *client) soloRequest() wire.Request {
	name, inLull := c.world.plan.solo.queue, c.world.plan.idle.until > 0
	ref := wire.QueueRef{QueueURL: name, Name: name}
	timeout := int32(c.random.Between(1, 2))
	if inLull {
		timeout = beyondRetention
	}
	switch {
	case inLull && c.random.Chance(10):
		short := wire.Pairs{{Name: wire.AttrMessageRetentionPeriod, Value: "60"}}
		return &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: short}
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

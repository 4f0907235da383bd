package timed

import (
	"fmt"

	"sqsd/model/spec"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// A queue name or an ID is free again when its period ends, but a server may delete the expired record much later. That must not affect the
// key's next period. The client therefore uses a few keys over and over, and lets many of their periods end at once.

const (
	reusedKeys          = 6
	reuseRounds         = 4
	reuseRestartPercent = 15 // after each round
)

// reuseKeys does that for one kind of key.
func (c *client) reuseKeys() {
	r := c.random
	c.isFIFO = true
	c.queue = "timed-reuse.fifo"
	c.create()

	kinds := []struct {
		period wire.Time
		use    func(key string)
	}{
		{wire.Time(c.history.Config.DeletedQueueWindow), c.useQueueName},
		{spec.DedupWindow, c.useDeduplicationID},
		{spec.AttemptWindow, c.useAttemptID},
	}
	kind := engine.OneOf(r, kinds...)

	for range reuseRounds {
		for range r.Between(1, 2*reusedKeys) {
			kind.use(fmt.Sprint("reused-", r.IntN(reusedKeys)))
		}
		if r.Chance(reuseRestartPercent) {
			c.restart()
		}
		c.sleepUntil(c.now + engine.OneOf(r, kind.period/2, kind.period, kind.period+1))
	}
}

func (c *client) useQueueName(name string) {
	c.queue = c.name(name)
	if c.create().Err == nil {
		c.do(&wire.DeleteQueueRequest{QueueRef: c.ref()})
	}
}

func (c *client) useDeduplicationID(id string) {
	m := wire.NewMessage{MessageBody: c.unique("m-"), MessageGroupID: id, MessageDeduplicationID: id}
	c.do(&wire.SendMessageRequest{QueueRef: c.ref(), NewMessage: m})
}

func (c *client) useAttemptID(id string) {
	c.useDeduplicationID(c.unique("d-"))
	c.do(&wire.ReceiveMessageRequest{QueueRef: c.ref(), ReceiveRequestAttemptID: id, VisibilityTimeout: wire.Int(c.timeout())})
}

package chaos

import (
	"context"

	"sqsd/cmd/sqsd/internal/testserver/timeline"
	"sqsd/wire"
)

// receiveByCall injects the faults of a receive under the scheme ByCall, where they hit the response as a whole or its first message.
func (c call) receiveByCall(ctx context.Context, req *wire.ReceiveMessageRequest) ([]wire.Message, *wire.Error) {
	isStandard := !wire.IsFIFO(c.queue)
	holds := isStandard && c.draws(reordered, wholeCall)
	if holds { // fetch one more to replace the held message, within the limit of a receive
		req.MaxNumberOfMessages = wire.Int(min(wire.MaxReceiveMessages, req.MaxNumberOfMessages.Or(1)+1))
	}

	got, err := c.fetch(ctx, req)
	if err != nil {
		return nil, err
	}

	areFirst := c.rememberFirst(got)
	if holds && len(got) > 1 {
		c.record(reordered, c.handled(got[0].ReceiptHandle, 0), heldDetail)
		c.hold(got[0])
		got = got[1:]
	}

	switch {
	case !areFirst || len(got) == 0:
	case c.draws(lost, wholeCall):
		for i := range got {
			c.record(lost, c.handled(got[i].ReceiptHandle, 0), lostDetail)
		}
		return nil, errLost()
	case isStandard && c.draws(twice, wholeCall):
		m := c.timelines.ByID(got[0].MessageID)
		c.mu.Lock()
		c.released[m] = c
		c.mu.Unlock()
		c.release(ctx, got[0].ReceiptHandle)
		c.logger.Info("received message stays visible; it is delivered twice unless it is deleted first", "queue", c.queue,
			"message", got[0].MessageID)
	}
	return got, nil
}

// rememberFirst notes which messages are delivered for the first time, and reports whether all are.
func (c call) rememberFirst(messages []wire.Message) (areFirst bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	areFirst = true
	for i := range messages {
		if count, _ := messages[i].Attributes.Get("ApproximateReceiveCount"); count != "1" {
			areFirst = false
		} else if c.plan.Rates.Undeleted > 0 {
			c.first[messages[i].ReceiptHandle] = true
		}
	}
	return areFirst
}

// confirmDuplicate records the fault twice when its second delivery happens. Under ByCall, an earlier delete prevents that delivery.
func (c call) confirmDuplicate(m *timeline.Message) {
	c.mu.Lock()
	by, isReleased := c.released[m]
	isReleased = isReleased && by.number != c.number
	if isReleased {
		delete(c.released, m)
	}
	c.mu.Unlock()

	if isReleased {
		by.record(twice, c.stored(m, 0), "this delivery is a duplicate")
	}
}

package sim

import (
	"fmt"
	"strconv"

	"sqsd/wire"
)

// newMessage draws a message to a queue. Its body is unique in the run, unless it is sent again.
func (c *client) newMessage(queue string) wire.NewMessage {
	if wire.IsFIFO(queue) {
		return c.fifoMessage()
	}
	out := c.plainMessage()
	if c.random.Chance(15) {
		out.DelaySeconds = wire.Int(int32(c.random.IntN(4)))
	}
	if c.chanceBeforeIdle(5) {
		out.DelaySeconds = wire.Int(beyondRetention)
	}
	if c.random.Chance(c.world.plan.work.grouped) {
		out.MessageGroupID = oneOf(c.random, "noisy", "noisy", "noisy", "noisy", "noisy", "busy", "busybody", "quiet")
	}
	return c.withSharedIDs(out)
}

// fifoMessage draws a message to a FIFO queue. It may repeat an earlier one, or have the deduplication id of one.
func (c *client) fifoMessage() wire.NewMessage {
	earlier := c.world.clients.fifoSends
	again := len(earlier) > 0 && (c.random.Chance(c.world.plan.work.repeated) || c.world.isAfterIdle() && c.random.Chance(60))
	var before wire.NewMessage
	if again {
		before = earlier[c.random.IntN(len(earlier))]
	}
	if again && c.random.Chance(50) {
		return before
	}
	out := c.plainMessage()
	out.MessageGroupID = fmt.Sprintf("g%d", c.random.IntN(c.world.plan.work.groups))
	switch both := before.MessageGroupID + before.MessageDeduplicationID; {
	case again && before.MessageDeduplicationID != "" && len(both) <= wire.MaxGroupIDLength && c.random.Chance(20):
		// group and id differ, but not when they are joined
		at := 1 + c.random.IntN(len(both)-1)
		out.MessageGroupID, out.MessageDeduplicationID = both[:at], both[at:]
	case again:
		out.MessageDeduplicationID = before.MessageDeduplicationID
	case c.random.Chance(80): // the others need content-based deduplication
		out.MessageDeduplicationID = fmt.Sprintf("d-%d-%d", c.id, c.sent)
	}
	out = c.withSharedIDs(out)
	c.world.clients.fifoSends = appendBounded(earlier, out, 20)
	return out
}

// plainMessage draws body and attributes.
func (c *client) plainMessage() wire.NewMessage { return c.sized(c.content()) }

func (c *client) content() wire.NewMessage {
	c.sent++
	body := fmt.Sprintf("m-%d-%d", c.id, c.sent)
	if c.random.Chance(5) && !c.world.plan.hasLoad() && !c.world.plan.work.sameSize {
		// Sizes around the smallest limit that a queue may set. At the scale of a run with load, such a message would be load too.
		body = fmt.Sprintf("%s-%0*d", body, 1000+c.random.IntN(30), 0)
	}
	out := wire.NewMessage{MessageBody: body}
	if c.random.Chance(15) {
		out.MessageAttributes = wire.MessageAttributes{
			{Name: "blob", DataType: "Binary", BinaryValue: []byte(body)},
			{Name: "count", DataType: "Number", StringValue: strconv.Itoa(c.sent)},
		}
	}
	if c.random.Chance(5) {
		out.MessageSystemAttributes = wire.MessageAttributes{
			{Name: "AWSTraceHeader", DataType: "String", StringValue: fmt.Sprintf("Root=1-%08x-%024x", c.id, c.sent)},
		}
	}
	return c.withUnusualContent(out)
}

func (c *client) sendBatch(ref wire.QueueRef) wire.Request {
	r := &wire.SendMessageBatchRequest{QueueRef: ref}
	for i := range c.random.Between(1, c.world.plan.work.batch) {
		e := wire.SendMessageBatchEntry{ID: fmt.Sprintf("e%d", i), NewMessage: c.newMessage(ref.Name)}
		if c.random.Chance(3) && !wire.IsFIFO(ref.Name) { // else the whole batch would be refused, and never come to a node
			e.MessageBody += "\x01" // no such character is allowed
		}
		r.Entries = append(r.Entries, e)
	}
	validateEntries(r)
	return r
}

// validateEntries validates each batch entry as the front end does.
func validateEntries(r wire.Request) { _ = wire.Validate(r) }

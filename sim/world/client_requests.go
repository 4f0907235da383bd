package world

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"sqsd/model/lists"
	"sqsd/wire"
)

// action enumerates the kinds of request that a client can draw.
type action int

const (
	actCreate action = iota
	actDeleteQueue
	actURL
	actList
	actAttributes
	actSetAttributes
	actPurge
	actSend
	actSendBatch
	actReceive
	actPoll
	actDelete
	actDeleteBatch
	actChange
	actChangeBatch
	actTag
	actUntag
	actTags
	actPermit
	actForbid
	actSources
	actStartTask
	actCancelTask
	actTasks
	actPeek
	actions
)

// knownDelivery is the clients' record of a received message.
type knownDelivery struct {
	queue, handle string
	message       string        // the message ID
	at            time.Duration // when the client received it
}

// drawRequest draws a request. It returns nil if the request needs a delivery or a task and the client knows none.
func (c *client) drawRequest(a action) wire.Request { return c.requestFor(a, c.queueName()) }

// requestFor is drawRequest for a given queue. A request with receipt handles goes to their queue instead.
func (c *client) requestFor(a action, name string) wire.Request {
	ref := refTo(name)
	switch a {
	case actCreate:
		r := &wire.CreateQueueRequest{QueueName: name, Attributes: c.creation(name, c.attributes(name, false))}
		if c.random.Chance(70) { // creation fails while the dead-letter queue does not exist
			r.Attributes = r.Attributes.Without(wire.AttrRedrivePolicy)
		}
		if c.random.Chance(30) {
			r.Tags = wire.Pairs{{Name: "key-1", Value: "new"}}
		}
		return r
	case actDeleteQueue:
		return &wire.DeleteQueueRequest{QueueRef: ref}
	case actURL:
		return &wire.GetQueueURLRequest{QueueName: name}
	case actList:
		return c.listing()
	case actAttributes:
		return &wire.GetQueueAttributesRequest{QueueRef: ref, AttributeNames: []string{"All"}}
	case actPeek:
		r := &wire.PeekRequest{QueueRef: ref, MaxResults: wire.Int(int32(oneOf(c.random, 1, 5, wire.MaxPeekResults)))}
		if c.random.Chance(30) {
			r.After = uint64(c.random.IntN(30))
		}
		return r
	case actSetAttributes:
		return &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: c.attributes(name, true)}
	case actPurge:
		return &wire.PurgeQueueRequest{QueueRef: ref}
	case actSend:
		return &wire.SendMessageRequest{QueueRef: ref, NewMessage: c.newMessage(name)}
	case actSendBatch:
		return c.sendBatch(ref)
	case actReceive, actPoll:
		return c.receive(ref, a == actPoll)
	case actTag, actUntag, actTags, actPermit, actForbid:
		return c.labelRequest(a, ref)
	case actSources:
		return c.sources(ref)
	case actStartTask:
		return c.startTask(name)
	case actCancelTask:
		return c.cancelTask()
	case actTasks:
		return &wire.ListMessageMoveTasksRequest{
			SourceARN: arnOf(name), Source: name, MaxResults: wire.Int(int32(c.random.Between(1, wire.MaxMoveTaskResults))),
		}
	default:
		return c.withHandles(a)
	}
}

// queueName draws a queue. Those at the beginning of the list are used more often.
func (c *client) queueName() string {
	names := c.world.plan.work.queues
	return names[min(c.random.IntN(len(names)), c.random.IntN(len(names)))]
}

func (c *client) listing() wire.Request {
	r := &wire.ListQueuesRequest{}
	if c.random.Chance(30) {
		r.QueueNamePrefix = oneOf(c.random, "q", "q1", "q0.", "z")
	}
	r.MaxResults, r.After = c.drawPage()
	r.NextToken = r.After // the front end converts between names and tokens
	return r
}

// drawPage draws the size of a page of queues, and the name after which it starts. Either may be unset.
func (c *client) drawPage() (most wire.OptInt, after string) {
	if c.random.Chance(40) {
		most = wire.Int(int32(c.random.Between(1, 3)))
	}
	if c.random.Chance(20) {
		after = c.queueName()
	}
	return most, after
}

func (c *client) sources(ref wire.QueueRef) wire.Request {
	r := &wire.ListDeadLetterSourceQueuesRequest{QueueRef: ref}
	r.MaxResults, r.After = c.drawPage()
	r.NextToken = r.After
	return r
}

// receive draws a ReceiveMessage request. long asks for a long poll; otherwise most requests do not wait, and the rest use the queue's
// default.
func (c *client) receive(ref wire.QueueRef, long bool) wire.Request {
	r := &wire.ReceiveMessageRequest{QueueRef: ref}
	if c.world.isExpiring() {
		r.WaitTimeSeconds = wire.Int(0)
		return r
	}

	if c.random.Chance(60) {
		r.MaxNumberOfMessages = wire.Int(int32(c.random.Between(1, 10)))
	}
	if c.random.Chance(40) {
		r.VisibilityTimeout = wire.Int([]int32{0, 1, 1, 2, 3, 6}[c.random.IntN(6)])
	}
	if c.world.plan.dense && c.random.Chance(25) { // the next receive may move the messages
		r.VisibilityTimeout = wire.Int(0)
	}
	if c.chanceBeforeIdle(10) {
		r.VisibilityTimeout = wire.Int(beyondRetention)
	}

	switch {
	case long:
		r.WaitTimeSeconds = wire.Int(c.world.waitBeforeSolo([]int32{1, 1, 2, 3, 5, 20}[c.random.IntN(6)]))
	case c.random.Chance(80):
		r.WaitTimeSeconds = wire.Int(0)
	}

	if c.random.Chance(c.world.plan.work.repeated) {
		r.ReceiveRequestAttemptID = c.attempts[ref.Name] // repeats the last receive, if there was one
	}
	return r
}

// withHandles draws a request that uses known receipt handles.
func (c *client) withHandles(a action) wire.Request {
	known, ok := c.delivery()
	if !ok {
		return nil
	}

	ref := refTo(known.queue)
	switch a {
	case actDelete:
		return &wire.DeleteMessageRequest{QueueRef: ref, ReceiptHandle: known.handle}
	case actChange:
		return &wire.ChangeMessageVisibilityRequest{
			QueueRef: ref, ReceiptHandle: known.handle, VisibilityTimeout: wire.Int(c.timeout(known)),
		}
	case actDeleteBatch:
		r := &wire.DeleteMessageBatchRequest{QueueRef: ref}
		for i, d := range c.deliveries(known) {
			r.Entries = append(r.Entries, wire.DeleteMessageBatchEntry{ID: fmt.Sprintf("d%d", i), ReceiptHandle: d.handle})
		}
		return r
	default:
		r := &wire.ChangeMessageVisibilityBatchRequest{QueueRef: ref}
		for i, d := range c.deliveries(known) {
			r.Entries = append(r.Entries, wire.ChangeMessageVisibilityBatchEntry{
				ID: fmt.Sprintf("c%d", i), ReceiptHandle: d.handle, VisibilityTimeout: wire.Int(c.timeout(d)),
			})
		}
		return r
	}
}

// timeout draws a visibility timeout, usually of a few seconds. Only old deliveries may get twelve hours, which is rejected for them. It
// would hide a new delivery beyond the end of the run.
func (c *client) timeout(d knownDelivery) int32 {
	const twelveHours = 43200
	timeouts := []int32{0, 0, 1, 2, 3, 4, 7, twelveHours}
	if c.world.Now()-d.at < 3*time.Second {
		timeouts = timeouts[:len(timeouts)-1]
	}
	return timeouts[c.random.IntN(len(timeouts))]
}

// delivery draws a delivery to delete or change, usually a recent one of this client. It may also be old, belong to another client, or name
// the wrong queue.
func (c *client) delivery() (knownDelivery, bool) {
	const (
		olderPercent         = 40
		wrongQueuePercent    = 3
		invalidHandlePercent = 1
	)
	pool := c.own
	if len(pool) == 0 || c.random.Chance(c.world.plan.work.foreign) {
		pool = c.world.clients.deliveries
	}
	if c.unusually(5) {
		pool = c.world.clients.firstDeliveries
	}

	if len(pool) == 0 {
		return knownDelivery{}, false
	}

	i := len(pool) - 1
	if c.random.Chance(olderPercent) {
		i = c.random.IntN(len(pool))
	}
	d := pool[i]

	if c.random.Chance(wrongQueuePercent) {
		d.queue = c.queueName()
	}
	if c.random.Chance(invalidHandlePercent) {
		d.handle = "bm90IGEgaGFuZGxl"
	}
	return d, true
}

// deliveries draws up to ten deliveries of one queue, starting with first. A third of the batches contain a duplicate message.
func (c *client) deliveries(first knownDelivery) []knownDelivery {
	list := []knownDelivery{first}
	for range c.random.Between(0, c.world.plan.work.batch-1) {
		d, ok := c.delivery()
		same := func(other knownDelivery) bool { return other.handle == d.handle }
		if ok && d.queue == first.queue && !slices.ContainsFunc(list, same) {
			list = append(list, d)
		}
	}

	if c.random.Chance(33) {
		list = c.repeated(list)
	}
	return list
}

// repeated adds a message that is in the batch already, by the same handle or another one.
func (c *client) repeated(list []knownDelivery) []knownDelivery {
	list = list[:min(len(list), wire.MaxBatchEntries-1)]
	which := oneOf(c.random, list...)
	others := lists.Filter(c.world.clients.deliveries, func(d knownDelivery) bool {
		return d.message == which.message && d.queue == which.queue && d.handle != which.handle
	})
	same := append([]knownDelivery{which}, others...)
	return slices.Insert(list, c.random.IntN(len(list)+1), oneOf(c.random, same...))
}

// newMessage draws a message for a queue. Its body is unique in the run, unless it is resent.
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

// fifoMessage draws a message for a FIFO queue. It may duplicate an earlier message or reuse its deduplication ID.
func (c *client) fifoMessage() wire.NewMessage {
	const duplicatePercent = 50
	earlier := c.world.clients.fifoSends
	again := len(earlier) > 0 && (c.random.Chance(c.world.plan.work.repeated) || (c.world.isAfterIdle() && c.random.Chance(60)))

	var before wire.NewMessage
	if again {
		before = oneOf(c.random, earlier...)
	}
	if again && c.random.Chance(duplicatePercent) {
		return before
	}

	out := c.plainMessage()
	out.MessageGroupID = fmt.Sprintf("g%d", c.random.IntN(c.world.plan.work.groups))
	switch both := before.MessageGroupID + before.MessageDeduplicationID; {
	case again && before.MessageDeduplicationID != "" && len(both) <= wire.MaxGroupIDLength && c.random.Chance(20):
		// The group and the ID differ, but their concatenation is the same.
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

// plainMessage draws a body and attributes.
func (c *client) plainMessage() wire.NewMessage { return c.sized(c.content()) }

func (c *client) content() wire.NewMessage {
	c.sent++
	body := fmt.Sprintf("m-%d-%d", c.id, c.sent)
	if c.random.Chance(5) && !c.world.plan.hasLoad() && !c.world.plan.work.sameSize {
		// Draw sizes around the smallest MaximumMessageSize. At the scale of a run with load, such a message would itself be load.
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
		if c.random.Chance(3) && !wire.IsFIFO(ref.Name) { // else the whole batch would be rejected before it reaches a node
			e.MessageBody += "\x01" // an invalid character
		}
		r.Entries = append(r.Entries, e)
	}
	validateEntries(r)
	return r
}

// validateEntries validates each batch entry as the front end does.
func validateEntries(r wire.Request) { _ = wire.Validate(r) }

// A single-message request is equivalent to a batch of one, so some clients use both forms.

// otherForm converts between a single-message request and a batch of one. It returns other requests unchanged.
func otherForm(req wire.Request) wire.Request {
	const only = "only"
	switch r := req.(type) {
	case *wire.SendMessageRequest:
		return &wire.SendMessageBatchRequest{QueueRef: r.QueueRef, Entries: []wire.SendMessageBatchEntry{{ID: only, NewMessage: r.NewMessage}}}
	case *wire.SendMessageBatchRequest:
		if len(r.Entries) == 1 && r.Entries[0].Err == nil {
			return &wire.SendMessageRequest{QueueRef: r.QueueRef, NewMessage: r.Entries[0].NewMessage}
		}
	case *wire.DeleteMessageRequest:
		entry := wire.DeleteMessageBatchEntry{ID: only, ReceiptHandle: r.ReceiptHandle}
		return &wire.DeleteMessageBatchRequest{QueueRef: r.QueueRef, Entries: []wire.DeleteMessageBatchEntry{entry}}
	case *wire.DeleteMessageBatchRequest:
		if len(r.Entries) == 1 {
			return &wire.DeleteMessageRequest{QueueRef: r.QueueRef, ReceiptHandle: r.Entries[0].ReceiptHandle}
		}
	case *wire.ChangeMessageVisibilityRequest:
		entry := wire.ChangeMessageVisibilityBatchEntry{ID: only, ReceiptHandle: r.ReceiptHandle, VisibilityTimeout: r.VisibilityTimeout}
		return &wire.ChangeMessageVisibilityBatchRequest{QueueRef: r.QueueRef, Entries: []wire.ChangeMessageVisibilityBatchEntry{entry}}
	case *wire.ChangeMessageVisibilityBatchRequest:
		if len(r.Entries) == 1 {
			e := &r.Entries[0]
			return &wire.ChangeMessageVisibilityRequest{
				QueueRef: r.QueueRef, ReceiptHandle: e.ReceiptHandle, VisibilityTimeout: e.VisibilityTimeout,
			}
		}
	}
	return req
}

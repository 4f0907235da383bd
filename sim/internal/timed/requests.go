package timed

import (
	"fmt"
	"slices"

	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

const region = "us-east-1"

// feature is a request that begins or disturbs timed states. Its function returns nil if the client lacks a message for the request.
type feature struct {
	name   string
	weight int
	use    func(*client) *call
}

var features = slices.Concat(commonFeatures, limitFeatures)

var commonFeatures = []feature{
	{"a send", 16, (*client).send},
	{"a publish", 4, (*client).publish},
	{"a receive", 16, (*client).receive},
	{"a long poll", 3, func(c *client) *call { return c.receiveWithin(engine.OneOf[int32](c.random, 1, 1, 2)) }},
	{"a delete", 4, func(c *client) *call { return c.delete(c.handle()) }},
	{"a visibility change", 6, func(c *client) *call { return c.changeTo(c.handle(), c.timeout()) }},
	{"a release", 2, func(c *client) *call { return c.changeInMode(c.handle(), 0, wire.VisibilityRelease) }},
	{"a discard", 1, (*client).discard},
	{"a purge", 1, (*client).purge},
	{"the queue's deletion", 1, func(c *client) *call { return c.do(&wire.DeleteQueueRequest{QueueRef: c.ref()}) }},
	{"a move task", 3, (*client).startTask},
	{"a pause", 4, (*client).pause},
	{"a new redrive policy", 3, (*client).setRedrivePolicy},
	{"a new delay", 3, func(c *client) *call { return c.set(wire.AttrDelaySeconds, "0", "0", "0", "1", "2", "60", "900") }},
	{"a new retention period", 2, func(c *client) *call { return c.set(wire.AttrMessageRetentionPeriod, retentions...) }},
	{"a new backoff", 3, func(c *client) *call { return c.tag(wire.RetryBackoffTag, backoffs...) }},
	{"a new size limit", 1, func(c *client) *call { return c.tag(wire.SizeLimitTag, "1", "1000000", "1MB") }},
	{"another setting", 2, (*client).setOther},
}

// Only some scenarios have limitFeatures, because limits leave the other features fewer deliveries.
var limitFeatures = []feature{
	{"a new delivery rate", 10, func(c *client) *call { return c.tag(wire.DeliveryRateTag, rates...) }},
	{"a new in-flight limit", 8, func(c *client) *call { return c.tag(wire.MaxInFlightTag, "1", "2", "5", "off") }},
	{"a change in mode retry", 10, func(c *client) *call { return c.changeInMode(c.handle(), c.timeout(), wire.VisibilityRetry) }},
	{"a change in mode defer", 10, func(c *client) *call { return c.changeInMode(c.handle(), c.timeout(), wire.VisibilityDefer) }},
	{"a change in mode fail", 10, func(c *client) *call { return c.changeInMode(c.handle(), c.timeout(), wire.VisibilityFail) }},
	{"a new meaning of changes", 8, func(c *client) *call { return c.tag(wire.VisibilityChangeTag, "retry", "retry", "heartbeat") }},
	{"a request to retry now", 10, func(c *client) *call { return c.set(wire.AttrRetryNow, "true") }},
}

// Different states have equal durations, so that their ends coincide.
var (
	retentions = []string{"60", "61", "300", "900", "345600", "1209600"}
	rates      = []string{"1/s", "3/s burst=1", "3/7s burst=2", "1/min", "1/min burst=5", "off"}
	backoffs   = []string{"300ms max=3s", "1 factor=1.5 max=4 jitter=0", "60s factor=3 jitter=1", "5h max=12h jitter=0", "off"}
)

// The chances that a request has an optional part.
const (
	backoffTagPercent = 30 // of created queues
	groupPercent      = 30 // of messages for a standard queue
	delayPercent      = 30 // of messages for a standard queue
	ownTimeoutPercent = 75 // of receives
)

func (c *client) timeout() int32 {
	return engine.OneOf[int32](c.random, 0, 0, 1, 1, 2, 30, 60, 300, 301, 900, wire.MaxVisibilityTimeout)
}

// setUp starts the cluster. Each queue subscribes to a topic of its own name.
func (c *client) setUp() {
	for _, n := range c.replicas {
		n.open()
	}
	c.awaitLeaders()

	for range 2 {
		c.create()
		c.do(&wire.CreateTopicRequest{Name: c.queue, Attributes: c.ifFIFO(wire.AttrFIFOTopic)})
		c.do(&wire.SubscribeRequest{TopicRef: c.topic(), Protocol: "sqs", Endpoint: arnOf(c.queue)})
		c.swapQueues()
	}
}

// wander uses some features, and retries earlier requests in between.
func (c *client) wander() {
	const (
		swapPercent    = 15
		restartPercent = 1  // after each feature
		retryPercent   = 35 // after each feature
	)

	r := c.random
	if r.Chance(swapPercent) {
		c.swapQueues()
	}
	if c.count().Err != nil && c.create().Err != nil {
		return
	}

	c.changeMaxDelay()
	for range r.Between(2, 10) {
		c.sleepUntil(c.now + engine.OneOf(r, 0, 0, 0, 1, second, wire.Time(r.IntN(300))))
		c.useFeature()
		if r.Chance(restartPercent) {
			c.restart()
		}
		if r.Chance(retryPercent) {
			c.retryAny()
		}
	}
}

func (c *client) useFeature() {
	f := features[c.random.Pick(c.weights)]
	if o := f.use(c); o != nil {
		o.feature = f.name
	}
}

func (c *client) swapQueues() { c.queue, c.other = c.other, c.queue }

func (c *client) name(base string) string {
	if c.isFIFO {
		return base + ".fifo"
	}
	return base
}

func (c *client) ifFIFO(attribute string) wire.Pairs {
	if c.isFIFO {
		return wire.Pairs{{Name: attribute, Value: "true"}}
	}
	return nil
}

func (c *client) unique(prefix string) string {
	c.serial++
	return fmt.Sprint(prefix, c.serial)
}

func (c *client) ref() wire.QueueRef { return wire.QueueRef{QueueURL: c.queue, Name: c.queue} }

func (c *client) topic() wire.TopicRef {
	return wire.TopicRef{TopicARN: wire.TopicARN(region, wire.DefaultAccount, c.queue), Name: c.queue}
}

func arnOf(queue string) string { return wire.QueueARN(region, wire.DefaultAccount, queue) }

func (c *client) create() *call {
	r := &wire.CreateQueueRequest{QueueName: c.queue, Attributes: c.ifFIFO(wire.AttrFIFOQueue)}
	r.Attributes = r.Attributes.With(wire.AttrMessageRetentionPeriod, engine.OneOf(c.random, retentions...))
	if c.random.Chance(backoffTagPercent) {
		r.Tags = wire.Pairs{{Name: wire.RetryBackoffTag, Value: engine.OneOf(c.random, backoffs...)}}
	}
	return c.do(r)
}

func (c *client) message() wire.NewMessage {
	m := wire.NewMessage{MessageBody: c.unique("m-")}
	if c.isFIFO || c.random.Chance(groupPercent) {
		m.MessageGroupID = fmt.Sprint("g", c.random.IntN(4))
	}
	if c.isFIFO {
		m.MessageDeduplicationID = engine.OneOf(c.random, "shared", m.MessageBody, m.MessageBody, m.MessageBody)
	}
	return m
}

func (c *client) send() *call {
	batch := &wire.SendMessageBatchRequest{QueueRef: c.ref()}
	for i := range engine.OneOf(c.random, 1, 1, 1, 2, 5) {
		m := c.message()
		if !c.isFIFO && c.random.Chance(delayPercent) {
			m.DelaySeconds = wire.Int(engine.OneOf[int32](c.random, 0, 1, 2, 60, 900))
		}
		c.delayLong(&m)
		batch.Entries = append(batch.Entries, wire.SendMessageBatchEntry{ID: fmt.Sprint("e", i), NewMessage: m})
	}
	if len(batch.Entries) == 1 {
		return c.do(&wire.SendMessageRequest{QueueRef: c.ref(), NewMessage: batch.Entries[0].NewMessage})
	}
	return c.do(batch)
}

func (c *client) publish() *call {
	return c.do(&wire.PublishRequest{TopicRef: c.topic(), Entries: []wire.PublishEntry{{NewMessage: c.message()}}})
}

func (c *client) receive() *call { return c.receiveWithin(0) }

func (c *client) receiveWithin(seconds int32) *call {
	r := &wire.ReceiveMessageRequest{
		QueueRef: c.ref(), WaitTimeSeconds: wire.Int(seconds), MaxNumberOfMessages: wire.Int(engine.OneOf[int32](c.random, 1, 2, 10)),
		ReceiveRequestAttemptID: c.unique("a-"),
	}
	if c.random.Chance(ownTimeoutPercent) {
		r.VisibilityTimeout = wire.Int(c.timeout())
	}
	return c.do(r)
}

// handle draws a recent receipt handle. It returns "" if there is none.
func (c *client) handle() string {
	if len(c.deliveries) == 0 {
		return ""
	}
	return engine.OneOf(c.random, last(c.deliveries, 3)...).handle
}

func (c *client) delete(handle string) *call {
	if handle == "" {
		return nil
	}
	return c.do(&wire.DeleteMessageRequest{QueueRef: c.ref(), ReceiptHandle: handle})
}

func (c *client) changeTo(handle string, seconds int32) *call {
	return c.changeInMode(handle, seconds, engine.OneOf(c.random, "", "", wire.VisibilityExtend, wire.VisibilityExact))
}

func (c *client) changeInMode(handle string, seconds int32, mode wire.VisibilityMode) *call {
	switch {
	case handle == "":
		return nil
	case mode == "":
		return c.do(&wire.ChangeMessageVisibilityRequest{QueueRef: c.ref(), ReceiptHandle: handle, VisibilityTimeout: wire.Int(seconds)})
	}
	entries := []wire.ChangeMessageVisibilityBatchEntry{{ID: "e", ReceiptHandle: handle, VisibilityTimeout: wire.Int(seconds)}}
	return c.do(&wire.ChangeMessageVisibilityBatchRequest{QueueRef: c.ref(), Entries: entries, Mode: mode})
}

func (c *client) count() *call {
	return c.do(&wire.GetQueueAttributesRequest{QueueRef: c.ref(), AttributeNames: []string{"All"}})
}

func (c *client) browse() *call {
	return c.do(&wire.PeekRequest{QueueRef: c.ref(), MaxResults: wire.Int(20)})
}

func (c *client) peek() []wire.PeekedMessage {
	if got, ok := c.browse().Response.(*wire.PeekResponse); ok {
		return got.Messages
	}
	return nil
}

func (c *client) discard() *call {
	all := c.peek()
	if len(all) == 0 {
		return nil
	}
	m := engine.OneOf(c.random, all...)
	return c.do(&wire.DiscardRequest{QueueRef: c.ref(), Messages: []wire.MessageRef{{Position: m.Position, ID: m.Message.MessageID}}})
}

func (c *client) purge() *call { return c.do(&wire.PurgeQueueRequest{QueueRef: c.ref()}) }

// taskInterval is the time between the steps of a task that moves one message per second.
const taskInterval = second

// startTask first makes the queue a dead-letter queue, because no other can be a task's source.
func (c *client) startTask() *call {
	c.swapQueues()
	c.setRedrivePolicy()
	c.swapQueues()
	return c.do(&wire.StartMessageMoveTaskRequest{
		SourceARN: arnOf(c.queue), DestinationARN: engine.OneOf(c.random, "", arnOf(c.other)), MaxNumberOfMessagesPerSecond: wire.Int(1),
	})
}

func (c *client) pause() *call {
	return c.set(wire.AttrPaused, "true", "false", "", "1ms", "1s", "2s", "60s", "5m", wire.FormatPause(c.now), wire.FormatPause(c.now+1500))
}

func (c *client) setRedrivePolicy() *call {
	policy := wire.RedrivePolicy{TargetARN: arnOf(c.other), MaxReceiveCount: engine.OneOf(c.random, 1, 1, 2, 3, wire.MaxReceiveCount)}
	return c.set(wire.AttrRedrivePolicy, policy.String())
}

func (c *client) setOther() *call {
	if c.isFIFO && c.random.Chance(50) {
		return c.set(wire.AttrDedupScope, "queue", "messageGroup")
	}
	return c.set(wire.AttrVisibilityTimeout, fmt.Sprint(c.timeout()))
}

// set gives an attribute one of the values, and tag a tag.
func (c *client) set(name string, values ...string) *call {
	attributes := wire.Pairs{{Name: name, Value: engine.OneOf(c.random, values...)}}
	return c.do(&wire.SetQueueAttributesRequest{QueueRef: c.ref(), Attributes: attributes})
}

func (c *client) tag(name string, values ...string) *call {
	return c.do(&wire.TagQueueRequest{QueueRef: c.ref(), Tags: wire.Pairs{{Name: name, Value: engine.OneOf(c.random, values...)}}})
}

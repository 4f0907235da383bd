package sim

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// Model of load: many producers send large messages to one queue at the same instant, directly or through a topic. Then many consumers
// start on the backlog. Some clients are slow or stall. Meanwhile one client keeps using a light queue. Load is not a fault.

// burst draws the requests of a loadPlan.
type burst struct {
	*loadPlan
	world  *World
	active int // producers and consumers that have not finished
}

// clients returns the number of clients that a burst needs.
func (l *loadPlan) clients() int { return len(l.light) + l.producers + l.consumers }

// consumed returns the queue of the burst and its dead-letter queue. The other subscribers keep their copies until the drain.
func (l *loadPlan) consumed() []string { return l.heavy[:len(l.heavy)-l.subscribers] }

// startBurst lets the first client create the queues, and then starts all of them.
func startBurst(w *World, all []*client) {
	b := &burst{loadPlan: &w.plan.load, world: w, active: len(all) - 1}
	b.setUp(all[0], b.resources(all[0]), func() {
		delay := max(0, b.from-w.Now())
		all[0].wait(delay, func() { b.useLightQueue(all[0]) })
		for _, c := range all[1 : 1+b.producers] {
			c.wait(delay, func() { b.repeat(c, burstSends/b.producers, b.produce) })
		}
		all[0].wait(delay, func() { b.startConsumers(all[1+b.producers:]) })
	})
}

// startConsumers waits for the backlog, but not for the last slow producers or beyond the chaos phase.
func (b *burst) startConsumers(consumers []*client) {
	const receives = 2 // of each consumer
	if w := b.world; b.backlog && b.active > b.consumers+b.producers/10 && w.Now() < w.plan.Chaos-time.Second {
		consumers[0].wait(100*time.Millisecond, func() { b.startConsumers(consumers) })
		return
	}
	for _, c := range consumers {
		c.wait(c.random.Spread(b.ramp), func() { b.repeat(c, receives, b.consume) })
	}
}

// resources returns the requests that create the queues and the topic. Visibility timeouts outlast the slowest response.
func (b *burst) resources(c *client) (all []wire.Request) {
	create := func(name string, attributes wire.Pairs) {
		attributes = attributes.With(wire.AttrVisibilityTimeout, strconv.Itoa(int(b.world.plan.longestTransfer()/time.Second)+1))
		all = append(all, &wire.CreateQueueRequest{QueueName: name, Attributes: c.creation(name, attributes)})
	}
	var redrive wire.Pairs
	for _, name := range b.consumed()[1:] {
		create(name, nil)
		policy := wire.RedrivePolicy{TargetARN: arnOf(name), MaxReceiveCount: 1}
		redrive = redrive.With(wire.AttrRedrivePolicy, policy.String())
	}
	create(b.heavy[0], redrive)
	create(b.light[0], nil)
	subscribe := func(name string) wire.Request {
		return &wire.SubscribeRequest{TopicRef: topicRef(b.topic), Protocol: "sqs", Endpoint: arnOf(name)}
	}
	if b.topic != "" {
		all = append(all, c.createTopic(b.topic), subscribe(b.heavy[0]))
	}
	for _, name := range b.heavy[len(b.consumed()):] {
		create(name, nil)
		all = append(all, subscribe(name))
	}
	return all
}

// setUp retries each request until it succeeds.
func (b *burst) setUp(c *client, requests []wire.Request, then func()) {
	if len(requests) == 0 {
		then()
		return
	}
	b.call(c, 200*time.Millisecond, Step{Request: requests[0]}, func(op *operation) {
		if op.Succeeded() {
			requests = requests[1:]
		}
		b.setUp(c, requests, then)
	})
}

// call performs a step after a pause, unless the clients have stopped by then.
func (b *burst) call(c *client, pause time.Duration, s Step, then func(*operation)) {
	c.wait(time.Microsecond+c.random.Spread(pause), func() {
		if !b.world.clients.stopped {
			var op *operation
			op = c.begin(s, func() { then(op) })
		}
	})
}

func (b *burst) repeat(c *client, times int, do func(c *client, then func())) {
	if times == 0 {
		b.active--
		return
	}
	do(c, func() { b.repeat(c, times-1, do) })
}

// drawSlow draws Step.Slow: a pace that nodes must tolerate, one that they tolerate only while nothing waits, or a stall.
func (b *burst) drawSlow(c *client, percent int) time.Duration {
	if timeout := b.world.plan.cluster.callTimeout; c.random.Chance(percent) {
		return oneOf(c.random, timeout/10, timeout/2, 3*timeout, 6*timeout, time.Hour, time.Hour)
	}
	return 0
}

func refTo(name string) wire.QueueRef { return wire.QueueRef{QueueURL: name, Name: name} }

func (c *client) loadMessage(queue string) wire.NewMessage {
	c.sent++
	m := wire.NewMessage{MessageBody: fmt.Sprintf("m-%d-%d", c.id, c.sent)}
	if wire.IsFIFO(queue) {
		m.MessageGroupID, m.MessageDeduplicationID = fmt.Sprintf("g%d", c.id%30), m.MessageBody
	}
	return m
}

func (b *burst) produce(c *client, then func()) {
	name := b.heavy[0]
	s := Step{Node: b.entry, Size: largestMessage, Slow: b.drawSlow(c, b.slowSenders)}
	if !c.random.Chance(b.large) {
		s.Size >>= c.random.Between(1, 8)
	}
	switch m := c.loadMessage(name); {
	case b.topic != "" && c.id%2 == 0:
		s.Request = &wire.PublishRequest{TopicRef: topicRef(b.topic), Entries: []wire.PublishEntry{{NewMessage: m}}}
	case c.random.Chance(10):
		entries := []wire.SendMessageBatchEntry{{ID: "e0", NewMessage: m}, {ID: "e1", NewMessage: c.loadMessage(name)}}
		s.Request, s.Size = &wire.SendMessageBatchRequest{QueueRef: refTo(name), Entries: entries}, s.Size/len(entries)
	default:
		s.Request = &wire.SendMessageRequest{QueueRef: refTo(name), NewMessage: m}
	}
	b.send(c, s, then)
}

// send retries a failed send as an SDK does, but without a backoff.
func (b *burst) send(c *client, s Step, then func()) {
	b.call(c, time.Millisecond, s, func(op *operation) {
		if next, ok := c.nextAttempt(op); ok {
			b.send(c, next, then)
		} else {
			then()
		}
	})
}

func (b *burst) consume(c *client, then func()) {
	ref, most := refTo(b.heavy[0]), wire.Int(oneOf[int32](c.random, 1, 10, 10, 10))
	if c.random.Chance(20) {
		ref = refTo(oneOf(c.random, b.consumed()...))
	}
	s := Step{Node: b.entry, Slow: b.drawSlow(c, b.slowReaders)}
	s.Request = &wire.ReceiveMessageRequest{QueueRef: ref, MaxNumberOfMessages: most, WaitTimeSeconds: wire.Int(oneOf[int32](c.random, 0, 2))}
	if c.random.Chance(10) { // a page holds at most two of the largest messages
		s.Request = &wire.PeekRequest{QueueRef: ref, MaxResults: wire.Int(2)}
	}
	b.call(c, time.Millisecond, s, func(op *operation) { b.process(c, op, c.random.Chance(70), then) })
}

// process deletes the messages that an operation has received, or makes them visible again.
func (b *burst) process(c *client, op *operation, deletes bool, then func()) {
	got, ok := op.Response.(*wire.ReceiveMessageResponse)
	if !ok || len(got.Messages) == 0 {
		then()
		return
	}
	ref := refTo(op.Request.Resource().Name)
	del, change := &wire.DeleteMessageBatchRequest{QueueRef: ref}, &wire.ChangeMessageVisibilityBatchRequest{QueueRef: ref}
	for i := range got.Messages {
		id, handle := fmt.Sprintf("e%d", i), messageReference(op.ID, i+1)
		del.Entries = append(del.Entries, wire.DeleteMessageBatchEntry{ID: id, ReceiptHandle: handle})
		change.Entries = append(change.Entries,
			wire.ChangeMessageVisibilityBatchEntry{ID: id, ReceiptHandle: handle, VisibilityTimeout: wire.Int(0)})
	}
	s := Step{Request: change}
	if deletes {
		s.Request = del
	}
	b.call(c, time.Millisecond, s, func(*operation) { then() })
}

// useLightQueue sends, receives and deletes one message after another, for as long as the burst lasts.
func (b *burst) useLightQueue(c *client) {
	const pause = 100 * time.Millisecond
	if b.active == 0 {
		return
	}
	ref := refTo(b.light[0])
	send := Step{Node: b.entry, Request: &wire.SendMessageRequest{QueueRef: ref, NewMessage: c.loadMessage(ref.Name)}}
	receive := Step{Node: b.entry, Request: &wire.ReceiveMessageRequest{QueueRef: ref, WaitTimeSeconds: wire.Int(0)}}
	b.call(c, pause, send, func(*operation) {
		b.call(c, pause, receive, func(op *operation) { b.process(c, op, true, func() { b.useLightQueue(c) }) })
	})
}

// pad extends a message's body to the step's size.
func (s *Step) pad(m *wire.NewMessage) {
	if missing := s.Size - len(m.MessageBody); missing > 1 {
		m.MessageBody += "-" + strings.Repeat(inspect.Padding, missing-1)
	}
}

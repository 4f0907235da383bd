package world

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// Blind spots: bursts do not meet recoveries, and headers take no memory. Only send windows must follow their throughput, and no window
// must grow. Only unit tests require more time for a large forwarded request. A response rarely waits long enough to need its lease
// renewed, and only the length of a renewed lease is checked.

var loadWorkload = workload{
	stream: "load", draw: (*Plan).drawLoad,
	probes: rarities{probeSlowClientAborted: common, probeBurstRejected: common},
}

const (
	probeSlowClientAborted replica.Probe = "load: slow client disconnected"
	probeBurstRejected     replica.Probe = "load: request of a burst rejected"
)

// A run with load is a scale model: its messages, log entries, budgets and links are loadScale times smaller than in production.
const (
	loadScale       = 64
	largestMessage  = wire.MaxMessageBytes / loadScale
	largestResponse = wire.MaxReceiveMessages * largestMessage
)

// loadPlan is a burst of large messages beside the ordinary workload. Only its queues matter to a run with a script.
type loadPlan struct {
	heavy []string // the queue of the burst, its dead-letter queue if it has one, and the topic's other subscribers
	light []string // a queue in the same shard, with one small request at a time

	topic                string        // half of the producers publish to it; "" if there is none
	subscribers          int           // the topic's subscribers, besides the queue of the burst
	from                 time.Duration // when the producers start
	backlog              bool          // the consumers start once the producers have finished, and not with them
	ramp                 time.Duration // the mean delay of a consumer's start
	producers, consumers int
	large                int             // percent of the sends that have the largest size
	entry                topology.NodeID // the node that gets the whole burst; 0 if all share it
	slowSenders          int             // percent of the sends
	slowReaders          int             // percent of the receives and peeks
}

// drawLoad gives some runs a burst. It would disturb solo and idle periods.
func (p *Plan) drawLoad(r engine.Random) {
	percent := p.byDensity(10, 40)
	if p.faultFree && len(p.cluster.old) == 0 { // nothing else excuses a failure
		percent = 65
	}
	if p.Profile != Lite && p.Profile != Recovery && p.solo.until == 0 && p.idle.until == 0 && r.Chance(percent) {
		p.addLoad(r)
	}
}

// burstSends is the number of sends in a burst. At the largest size they amount to four times the smallest budget.
const burstSends = 120

// addLoad draws a budget between the smallest and the default, and links down to the narrowest that G14 allows. Most bursts aim at
// one bottleneck, which independent draws would rarely saturate.
func (p *Plan) addLoad(r engine.Random) {
	p.Chaos = max(p.Chaos, shortestLongChaos) // a burst takes time to build up and to drain
	entry := oneOf(r, p.nodes()...)
	l := loadPlan{
		from: r.Duration(balancerStarts, p.Chaos/3), backlog: true, ramp: oneOf(r, 0, 500*time.Millisecond),
		producers: burstSends, consumers: 40, large: 100, entry: entry,
	}

	switch r.IntN(5) {
	case 0: // saturate the links
		l.entry = oneOf(r, 0, entry)
		p.scaleDown(256<<20, 1)
	case 1: // saturate one node's response memory
		l.slowReaders = 100
		l.ramp = 500 * time.Millisecond
		p.scaleDown(32<<20, 0)
	case 2: // saturate its request memory
		l.slowSenders = 30
		p.scaleDown(oneOf(r, 64<<20, 256<<20), 0)
	default:
		l.backlog = r.Chance(60)
		l.producers = oneOf(r, 20, burstSends)
		l.consumers = oneOf(r, 15, 40)
		l.large = oneOf(r, 10, 50, 100)
		l.entry = oneOf(r, 0, entry)
		l.slowSenders = oneOf(r, 0, 5)
		l.slowReaders = oneOf(r, 0, 20, 100)
		p.scaleDown(oneOf(r, 32<<20, 64<<20, 256<<20), oneOf(r, 0, 1, 1, 4))
	}

	p.load = l
	p.nameLoad(r)
	p.work.think *= time.Duration(p.byDensity(5, 2)) // the run should not take much longer than others
	p.backups *= 4
}

func (p *Plan) nameLoad(r engine.Random) {
	l := &p.load
	c := &p.cluster
	kind := oneOf(r, "", "", ".fifo")
	heavy := "q-heavy" + kind
	if c.later > 0 && r.Chance(50) {
		heavy = c.nameToLeave(heavy)
	}

	l.heavy = []string{heavy}
	if r.Chance(50) {
		l.heavy = append(l.heavy, fmt.Sprintf("q-dead%d%s", r.IntN(4), kind))
	}

	for i := 0; l.light == nil; i++ {
		if name := fmt.Sprintf("q-light%d", i); p.sharding().Owner(name, c.shards) == p.sharding().Owner(heavy, c.shards) {
			l.light = []string{name}
		}
	}

	const topicPercent, secondChancePercent = 30, 40 // only fault-free runs bound the pending copies
	if r.Chance(topicPercent) || (p.faultFree && r.Chance(secondChancePercent)) {
		l.topic = "t-heavy" + kind
		l.subscribers = oneOf(r, 3, 5, 0)
	}
	if l.subscribers > 0 { // the publish window of a single node would bound the copies by itself
		l.entry = 0
	}
	for i := range l.subscribers {
		l.heavy = append(l.heavy, fmt.Sprintf("q-copy%d%s", i, kind))
	}
}

// scaleDown sets the sizes for a budget in production. width is the bandwidth as a multiple of the narrowest, or 0 for no limit.
func (p *Plan) scaleDown(budget, width int) {
	c := &p.cluster
	production := replica.DefaultConfig()
	c.budget = budget / loadScale
	c.maxEntry = production.MaxEntryBytes / loadScale
	c.maxPending = production.MaxPendingBytes / loadScale
	c.chunk = 1 << 16
	c.checkpoint = max(c.checkpoint, production.CheckpointBytes/loadScale)
	c.limits.MaxInFlight = queue.DefaultLimits().MaxInFlight
	c.maxQueue = 0

	narrowest := int(largestResponse * time.Second / (c.callTimeout / 5))
	p.link.Bandwidth, p.link.Narrow = 0, narrowest*width
	if p.link.Narrow > 0 { // a lane is one connection. Reordering would be a fault, whose retransmissions take the bandwidth
		p.link.Ordered = true
	}
}

func (p *Plan) hasLoad() bool { return len(p.load.heavy) > 0 }

func (l *loadPlan) has(queue string) bool {
	return slices.Contains(l.heavy, queue) || slices.Contains(l.light, queue)
}

// queues returns the queues of the ordinary workload and of the load.
func (p *Plan) queues() []string { return slices.Concat(p.work.queues, p.load.heavy, p.load.light) }

// transmission returns how long a narrow link takes for some bytes.
func (p *Plan) transmission(bytes int) time.Duration {
	if p.link.Narrow == 0 {
		return 0
	}
	return time.Duration(bytes) * time.Second / time.Duration(p.link.Narrow)
}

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
	const receives = 2 // per consumer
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
		redrive = redrive.With(wire.AttrRedrivePolicy, redriveAtOnce(name))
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
		m.MessageGroupID = fmt.Sprintf("g%d", c.id%30)
		m.MessageDeduplicationID = m.MessageBody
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
		s.Request = &wire.SendMessageBatchRequest{QueueRef: refTo(name), Entries: entries}
		s.Size /= len(entries)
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
	const deletePercent = 70
	ref := refTo(b.heavy[0])
	most := wire.Int(oneOf[int32](c.random, 1, 10, 10, 10))
	if c.random.Chance(20) {
		ref = refTo(oneOf(c.random, b.consumed()...))
	}

	s := Step{Node: b.entry, Slow: b.drawSlow(c, b.slowReaders)}
	s.Request = &wire.ReceiveMessageRequest{QueueRef: ref, MaxNumberOfMessages: most, WaitTimeSeconds: wire.Int(oneOf[int32](c.random, 0, 2))}
	if c.random.Chance(10) { // a page holds at most two of the largest messages
		s.Request = &wire.PeekRequest{QueueRef: ref, MaxResults: wire.Int(2)}
	}

	b.call(c, time.Millisecond, s, func(op *operation) { b.process(c, op, c.random.Chance(deletePercent), then) })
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
		id := fmt.Sprintf("e%d", i)
		handle := messageReference(op.ID, i+1)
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

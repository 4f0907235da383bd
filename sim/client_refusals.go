package sim

import (
	"slices"
	"strings"

	"sqsd/model/spec"
	"sqsd/node/codec"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// In some runs with topics, clients keep changing what makes a queue refuse copies: its policy, its size limit and its MaximumMessageSize.
// Their subscriptions have dead-letter queues, which they redrive.

// uniformSize divides most size limits, so that queues reach them exactly.
const uniformSize = 200

// oftenRestricts is the highest weight of actRestrict.
const oftenRestricts = 80

func (p *Plan) drawRefusals(r engine.Random) {
	t, c := &p.work.topics, &p.cluster
	if len(t.names) == 0 || c.maxQueue == 0 && r.Chance(p.byDensity(20, 0)) {
		return
	}
	t.refuses, c.enforces = true, r.Chance(p.byDensity(60, 75))
	t.weights[actRestrict], t.weights[actRedrive] = oneOf(r, 5, 30, oftenRestricts), oneOf(r, 0, 20, 20)
	if len(c.old) > 0 && r.Chance(70) { // an older format has no copies until the upgrade
		c.oldFormat = max(c.oldFormat, codec.FormatTopics)
	}
	if p.hasLoad() {
		if p.dense {
			c.maxQueue, t.weights[actRestrict] = 1<<30, oftenRestricts // only tags limit queues, and those of the burst have none
		}
		return
	}
	if c.maxQueue == 0 && !p.faultFree && r.Chance(45) {
		c.maxQueue = oneOf(r, 600, 3000)
		if p.dense { // other features need messages
			c.maxQueue *= 3
		}
	}
	p.work.sameSize = c.maxQueue > 0 && r.Chance(80)
}

// restrict draws a change of what a queue refuses.
func (c *client) restrict() wire.Request {
	name, cluster := c.queueName(), &c.world.plan.cluster
	ref := wire.QueueRef{QueueURL: name, Name: name}
	c.flapPolicy(ref)
	if cluster.maxQueue > 0 && c.random.Chance(30) || cluster.maxQueue == onlyTagLimits && c.random.Chance(50) {
		limit := wire.Pair{Name: wire.SizeLimitTag, Value: oneOf(c.random, "0", "400", "2000", "4KiB", "invalid")}
		tag := &wire.TagQueueRequest{QueueRef: ref, Tags: wire.Pairs{limit}}
		return oneOf[wire.Request](c.random, tag, tag, &wire.UntagQueueRequest{QueueRef: ref, TagKeys: wire.Names{limit.Name}})
	}
	change := wire.Pair{Name: wire.AttrMaximumMessageSize, Value: oneOf(c.random, "1024", "1024", "4096")}
	if c.random.Chance(70) { // it must have no effect unless policies are enforced
		change = wire.Pair{Name: wire.AttrPolicy, Value: c.queuePolicy(name)}
	}
	return &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: wire.Pairs{change}}
}

// flapPolicy sometimes has the next free clients revoke and grant a queue's policy between publishes, so that a change and a copy that it
// decides share a log entry.
func (c *client) flapPolicy(ref wire.QueueRef) {
	w := c.world
	if !w.plan.cluster.enforces || w.plan.hasLoad() || w.plan.work.topics.weights[actRestrict] < oftenRestricts ||
		w.Now() < w.plan.Chaos*2/3 || !c.random.Chance(20) {
		return
	}
	for _, policy := range slices.Repeat([]string{"", policyOf(allowTopics)}, 6) {
		change := &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: policy}}}
		w.clients.urgent = append(w.clients.urgent, urgentRequest{activity: fanOut},
			urgentRequest{draw: func(*client) wire.Request { return change }})
	}
}

// withPolicy lets most new queues accept copies, and all those of a burst.
func (c *client) withPolicy(queue string, attributes wire.Pairs) wire.Pairs {
	if plan := &c.world.plan; plan.cluster.enforces && (plan.load.has(queue) || c.random.Chance(85)) {
		return attributes.With(wire.AttrPolicy, policyOf(allowTopics))
	}
	return attributes
}

// withSubject gives some published messages a subject, and some a size at which it must not matter to the least MaximumMessageSize.
func (c *client) withSubject(m wire.NewMessage) wire.NewMessage {
	if plan := &c.world.plan; plan.work.topics.refuses && !plan.work.sameSize && !plan.hasLoad() && c.random.Chance(15) {
		m = paddedTo(wire.MinMaximumMessageSize+c.random.Between(-1, 1), m)
	}
	if c.random.Chance(50) {
		subject := wire.MessageAttribute{Name: spec.SubjectAttribute, DataType: "String", StringValue: "news"}
		m.MessageAttributes = slices.Insert(m.MessageAttributes, 0, subject)
	}
	return m
}

// sized pads a message to uniformSize if the run calls for that.
func (c *client) sized(m wire.NewMessage) wire.NewMessage {
	if c.world.plan.work.sameSize {
		return paddedTo(uniformSize, m)
	}
	return m
}

func paddedTo(size int, m wire.NewMessage) wire.NewMessage {
	m.MessageBody += strings.Repeat("-", max(0, size-wire.MessageSize(&m)))
	return m
}

// rememberDeadLetterQueue lets clients redrive the dead-letter queue in a subscription's attributes.
func (c *clients) rememberDeadLetterQueue(attributes wire.Pairs) {
	if name := spec.QueueOf(wire.DeadLetterARN(attributes)); slices.Contains(c.world.plan.work.queues, name) {
		c.deadLetterQueues = appendBounded(c.deadLetterQueues, name, 5)
	}
}

// returnDeadLetters selects the peeked messages that can return to their source, or returns nil. A task for the whole queue would mostly
// fail early, at a message that was sent there directly.
func (c *client) returnDeadLetters(queue string, seen *wire.PeekResponse) wire.Request {
	r := &wire.StartMessageMoveTaskRequest{SourceARN: arnOf(queue), Source: queue}
	for _, m := range seen.Messages {
		if source, _ := m.Message.Attributes.Get("DeadLetterQueueSourceArn"); slices.Contains(c.world.plan.work.queues, spec.QueueOf(source)) {
			r.Positions = append(r.Positions, m.Position)
		}
	}
	if r.Positions == nil {
		return nil
	}
	if c.random.Chance(30) { // as the authorizer does for a restricted caller
		r.Permitted = []string{c.queueName()}
	}
	return r
}

// deadLetterQueueFor draws the dead-letter queue of a new subscription. For a FIFO topic it prefers a FIFO queue, whatever the subscriber.
func (c *client) deadLetterQueueFor(topic, subscriber string) string {
	name := c.subscriber(topic)
	for tries := 0; tries < 4 && (name == subscriber || wire.IsFIFO(name) != wire.IsFIFO(topic)); tries++ {
		name = c.subscriber(topic)
	}
	return name
}

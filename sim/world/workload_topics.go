package world

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/model/spec"
	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

// Blind spots: runs use a dozen filter policies, set none before its format, and do not reach the limits on subscriptions. They check that
// envelopes are added, but not their JSON.

var topicWorkload = workload{
	stream: "refusals", draw: (*Plan).drawRefusals, check: checkPolicies,
	probes: rarities{probeStaleFilters: common, probeFullOutbox: {Default: 250, Moves: 250}},
}

const (
	probeStaleFilters replica.Probe = "publish: repeated with the topic's current filters"
	probeFullOutbox   replica.Probe = "publish: rejected because too many deliveries are pending"
)

// topicPlan configures the topic workload. The subscribers are the run's queues, which keep all their other traffic.
type topicPlan struct {
	names   []string // empty if the run has no topics
	share   int      // percent of the requests
	weights []int    // by topicAction
	refuses bool     // see drawRefusals
}

// topicAction enumerates the kinds of topic request.
type topicAction int

const (
	actPublish topicAction = iota
	actPublishBatch
	actSubscribe
	actChangeSubscription
	actUnsubscribe
	actSetTopic
	actDeleteTopic
	actInspectTopic
	actRestrict
	actRedrive
)

// mostSubscribers bounds the subscriptions of a topic: one for each queue of a run, and a few for queues that never exist.
const mostSubscribers = 10

// drawTopics gives some runs topics. Copies advance the queue time, so they would disturb the solo period and the end of an idle
// period.
func (p *Plan) drawTopics(r engine.Random) {
	const fifoPercent = 20
	const extraFIFOPercent = 70
	if p.Profile == Lite || p.solo.until != 0 || p.idle.expiring || !r.Chance(p.byDensity(30, 90)) {
		return
	}

	t := topicPlan{share: oneOf(r, 15, 30, 60)}
	hasFIFO := slices.ContainsFunc(p.work.queues, wire.IsFIFO)
	for i := range r.Between(1, 3) {
		name := fmt.Sprintf("t%d", i)
		if r.Chance(fifoPercent) || (hasFIFO && r.Chance(extraFIFOPercent)) {
			name += ".fifo"
		}
		t.names = append(t.names, name)
	}

	t.weights = []int{
		actPublish: 120, actPublishBatch: oneOf(r, 0, 10, 30), actSubscribe: 20, actChangeSubscription: oneOf(r, 0, 5, 20),
		actUnsubscribe: oneOf(r, 0, 2, 6), actSetTopic: oneOf(r, 0, 5), actDeleteTopic: oneOf(r, 0, 0, 1), actInspectTopic: 10,
		actRestrict: 0, actRedrive: 0,
	}

	if p.dense {
		t.share = 35
		t.weights[actChangeSubscription] = 20
		if !slices.ContainsFunc(t.names, wire.IsFIFO) && hasFIFO { // only such a topic reaches a FIFO queue
			t.names[0] += ".fifo"
		}
	}
	p.work.topics = t
	p.cluster.maxPendingCopies = oneOf(r, 0, 3, 20, 200)
}

func topicRef(name string) wire.TopicRef {
	return wire.TopicRef{TopicARN: wire.TopicARN(region, account, name), Name: name}
}

// topicRequest draws a request for a topic or a subscriber. It returns nil if that needs a subscription, and the client knows none.
func (c *client) topicRequest() wire.Request {
	const smallPagePercent = 70
	plan := &c.world.plan.work.topics
	ref := topicRef(oneOf(c.random, plan.names...))
	switch a := topicAction(c.random.Pick(plan.weights)); a {
	case actPublish:
		return c.publish(ref, 1)
	case actPublishBatch:
		return c.publish(ref, c.random.Between(2, c.world.plan.work.batch))
	case actSubscribe:
		return c.subscribe(ref)
	case actRestrict:
		return c.restrict()
	case actRedrive:
		return c.startTask(c.queueName())
	case actSetTopic:
		return c.changeTopic(ref)
	case actDeleteTopic:
		return &wire.DeleteTopicRequest{TopicRef: ref}
	case actInspectTopic:
		var page wire.PageRequest
		if c.unusually(smallPagePercent) { // no run fills a page of the real size
			page.Size = wire.Int(int32(c.random.Between(1, 2)))
		}
		return oneOf[wire.Request](c.random, &wire.ListTopicsRequest{PageRequest: page}, &wire.ListSubscriptionsRequest{PageRequest: page},
			c.createTopic(ref.Name), &wire.ListSubscriptionsByTopicRequest{TopicRef: ref, PageRequest: page},
			&wire.GetTopicAttributesRequest{TopicRef: ref}, &wire.ListTopicTagsRequest{TopicRef: ref})
	default:
		return c.withSubscription(a)
	}
}

// afterTopicRequest creates a topic that is missing, and subscribes a queue to one that is new.
func (c *client) afterTopicRequest(op *operation) wire.Request {
	switch r := op.Request.(type) {
	case *wire.PublishRequest, *wire.SubscribeRequest:
		if op.Err != nil && op.Err.Code == wire.NotFound {
			return c.createTopic(r.Resource().Name)
		}
	case *wire.CreateTopicRequest:
		return c.subscribe(topicRef(r.Name))
	}
	return nil
}

func (c *client) createTopic(name string) wire.Request {
	const contentDedupPercent = 70
	r := &wire.CreateTopicRequest{Name: name}
	if wire.IsFIFO(name) {
		r.Attributes = wire.Pairs{{Name: wire.AttrFIFOTopic, Value: "true"}}
		if c.random.Chance(contentDedupPercent) {
			r.Attributes = r.Attributes.With(wire.AttrContentBasedDedup, "true")
		}
	}
	return r
}

func (c *client) changeTopic(ref wire.TopicRef) wire.Request {
	attributes := wire.Pairs{
		{Name: wire.AttrMaximumMessageSize, Value: oneOf(c.random, "1024", "262144")}, {Name: wire.AttrSignatureVersion, Value: "2"},
	}
	if wire.IsFIFO(ref.Name) {
		attributes = attributes.With(wire.AttrContentBasedDedup, oneOf(c.random, "true", "true", "false")).
			With(wire.AttrFIFOThroughputScope, oneOf(c.random, "Topic", "MessageGroup"))
	}

	set := &wire.SetTopicAttributesRequest{TopicRef: ref, Attribute: oneOf(c.random, attributes...)}
	key := oneOf(c.random, "a", "b")
	return oneOf[wire.Request](c.random, set, set, set,
		&wire.TagTopicRequest{TopicRef: ref, Tags: wire.Pairs{{Name: key, Value: fmt.Sprint(c.sent)}}},
		&wire.UntagTopicRequest{TopicRef: ref, TagKeys: wire.Names{key}},
		&wire.AddTopicPermissionRequest{TopicRef: ref, Label: key, AWSAccountIDs: wire.Names{"111122223333"}, Actions: wire.Names{"Publish"}},
		&wire.RemoveTopicPermissionRequest{TopicRef: ref, Label: key})
}

func (c *client) publish(ref wire.TopicRef, messages int) wire.Request {
	r := &wire.PublishRequest{TopicRef: ref, Batch: messages > 1}
	for i := range messages {
		e := wire.PublishEntry{NewMessage: c.publishedMessage(wire.IsFIFO(ref.Name))}
		if r.Batch {
			e.ID = fmt.Sprintf("e%d", i)
		}
		r.Entries = append(r.Entries, e)
	}
	return r
}

// publishedMessage draws a message with a unique body. One for a FIFO topic may have the deduplication ID of a recent one.
func (c *client) publishedMessage(fifo bool) wire.NewMessage {
	const (
		shadePercent          = 70
		jsonBodyPercent       = 40
		manyAttributesPercent = 2
		dedupIDPercent        = 90
	)

	m := c.content()
	work := &c.world.plan.work
	if c.random.Chance(shadePercent) {
		color := wire.MessageAttribute{Name: "shade", DataType: "String", StringValue: oneOf(c.random, "red", "green", `gre\ey`)}
		m.MessageAttributes = append(m.MessageAttributes, color)
	}
	if c.unusually(jsonBodyPercent) { // see bodyPattern
		shade := oneOf(c.random, `"red"`, `"green"`, `"grey"`, `""`, `null`)
		m.MessageBody = fmt.Sprintf(`{"id":"m-%d-%d","shade":%s,"item":{"count":%[2]d}}`, c.id, c.sent, shade)
	}
	if c.random.Chance(manyAttributesPercent) { // more than a send may have
		for i := range wire.MaxMessageAttributes {
			m.MessageAttributes = append(m.MessageAttributes, wire.MessageAttribute{Name: fmt.Sprint("x", i), DataType: "Number", StringValue: "1"})
		}
	}

	if fifo || c.random.Chance(work.grouped) {
		m.MessageGroupID = fmt.Sprintf("g%d", c.random.IntN(work.groups))
	}
	if fifo && c.random.Chance(work.repeated) {
		m.MessageDeduplicationID = fmt.Sprintf("d-%d-%d", c.id, c.sent-c.random.Between(1, 5))
	} else if fifo && c.random.Chance(dedupIDPercent) {
		m.MessageDeduplicationID = fmt.Sprintf("d-%d-%d", c.id, c.sent)
	}

	return c.sized(c.withSubject(c.withSharedIDs(m)))
}

// subscriber draws a queue to which a topic can deliver. It may not exist.
func (c *client) subscriber(topic string) string {
	const missingQueuePercent = 10
	if name := c.queueName(); !c.random.Chance(missingQueuePercent) && (wire.IsFIFO(topic) || !wire.IsFIFO(name)) {
		return name
	}
	return c.neverCreated("")
}

func (c *client) subscribe(ref wire.TopicRef) wire.Request {
	const deadLetterPercent = 60
	queue := c.subscriber(ref.Name)
	r := &wire.SubscribeRequest{TopicRef: ref, Protocol: "sqs", Endpoint: arnOf(queue)}
	for range oneOf(c.random, 0, 0, 1, 2) {
		a := c.subscriptionAttribute(ref.Name)
		r.Attributes = r.Attributes.With(a.Name, a.Value)
	}

	if c.world.plan.work.topics.refuses && c.random.Chance(deadLetterPercent) {
		r.Attributes = r.Attributes.With(wire.AttrRedrivePolicy, subscriptionRedrive(c.deadLetterQueueFor(ref.Name, queue)))
	}
	return r
}

var filterPolicies = []string{
	"", `{"shade":["red"]}`, `{"shade":["red","green"]}`, `{"shade":[{"prefix":"gre"}]}`, `{"shade":[{"anything-but":"green"}]}`,
	`{"count":[{"exists":false}],"shade":[{"exists":true}]}`, `{"shade":[{"suffix":"ey"},{"equals-ignore-case":"RED"}]}`,
	`{"shade":[{"wildcard":"*re*n"}]}`, `{"$or":[{"shade":["red"]},{"count":[{"numeric":[">",5,"<=",20]}]}]}`,
	`{"shade":[{"anything-but":["red","green"]}]}`,
}

// escapedFilterPolicies have a backslash, whose meaning depends on the rules that the policy selects.
var escapedFilterPolicies = []string{
	`{"shade":["red",{"wildcard":"gre\\*"}]}`, `{"shade":["red",{"wildcard":"gre\\*"}],"sqsd:legacy-rules":[{"exists":false}]}`,
}

// caselessFilterPolicy needs format 10.
const caselessFilterPolicy = `{"shade":[{"prefix":{"equals-ignore-case":"GREE"}},{"suffix":{"equals-ignore-case":"eD"}}]}`

// upgradeIsKnown reports whether all shards have had the newest format for so long that every healthy node knows it.
func (w *World) upgradeIsKnown() bool {
	return slices.Max(w.seen.Formats.UpgradedAt[:w.shards()]) < w.Now()-time.Second
}

func (c *client) subscriptionAttribute(topic string) wire.Pair {
	switch n := c.random.IntN(100); {
	case n < 10:
		return wire.Pair{Name: wire.AttrFilterPolicy, Value: oneOf(c.random, escapedFilterPolicies...)}
	case n < 15 && c.world.upgradeIsKnown():
		return wire.Pair{Name: wire.AttrFilterPolicy, Value: caselessFilterPolicy}
	case n < 50:
		return wire.Pair{Name: wire.AttrFilterPolicy, Value: oneOf(c.random, filterPolicies...)}
	case n < 55, c.unusually(25):
		return wire.Pair{Name: wire.AttrFilterPolicyScope, Value: oneOf(c.random, "MessageAttributes", "MessageBody")}
	case n < 80:
		return wire.Pair{Name: wire.AttrRawDelivery, Value: oneOf(c.random, "true", "true", "false")}
	}
	return wire.Pair{Name: wire.AttrRedrivePolicy, Value: subscriptionRedrive(c.subscriber(topic))}
}

func subscriptionRedrive(deadLetterQueue string) string {
	return `{"deadLetterTargetArn":"` + arnOf(deadLetterQueue) + `"}`
}

// withSubscription draws a request for a subscription that some client has made.
func (c *client) withSubscription(a topicAction) wire.Request {
	const readPercent = 15
	const nestedFilterPercent = 15
	known := c.world.clients.subscriptions
	if len(known) == 0 {
		return nil
	}

	ref := oneOf(c.random, known...)
	switch {
	case a == actUnsubscribe:
		return &wire.UnsubscribeRequest{SubscriptionRef: ref}
	case c.random.Chance(readPercent):
		return &wire.GetSubscriptionAttributesRequest{SubscriptionRef: ref}
	}

	change := wire.SubscriptionChange{Attributes: wire.Pairs{c.subscriptionAttribute(ref.Name)}}
	if c.unusually(nestedFilterPercent) { // only a filter on the body may be nested
		change.Attributes = wire.Pairs{{Name: wire.AttrFilterPolicy, Value: `{"item":{"count":[{"numeric":[">=",10]}]}}`}}
	}
	return &wire.SetSubscriptionAttributesRequest{SubscriptionRef: ref, SubscriptionChange: change}
}

// In some runs with topics, clients keep changing what makes a queue reject copies: its policy and its size limit. They also change its
// MaximumMessageSize, which must not. Their subscriptions have dead-letter queues, which they redrive.

// uniformSize divides most size limits, so that queues reach them exactly.
const uniformSize = 200

// oftenRestricts is the highest weight of actRestrict.
const oftenRestricts = 80

func (p *Plan) drawRefusals(r engine.Random) {
	const sizeLimitPercent = 45
	t := &p.work.topics
	c := &p.cluster
	if len(t.names) == 0 || (c.maxQueue == 0 && r.Chance(p.byDensity(20, 0))) {
		return
	}

	t.refuses = true
	c.enforces = r.Chance(p.byDensity(60, 75))
	t.weights[actRestrict] = oneOf(r, 5, 30, oftenRestricts)
	t.weights[actRedrive] = oneOf(r, 0, 20, 20)

	if p.hasLoad() {
		if p.dense {
			c.maxQueue = onlyTagLimits // the queues of the burst have no tags
			t.weights[actRestrict] = oftenRestricts
		}
		return
	}

	if c.maxQueue == 0 && !p.faultFree && r.Chance(sizeLimitPercent) {
		c.maxQueue = oneOf(r, 600, 3000)
		if p.dense { // other features need messages
			c.maxQueue *= 3
		}
	}
	p.work.sameSize = c.maxQueue > 0 && r.Chance(80)
}

// restrict draws a change to the copies that a queue rejects.
func (c *client) restrict() wire.Request {
	const (
		tagPercent      = 30
		extraTagPercent = 50
		policyPercent   = 70
	)

	name := c.queueName()
	cluster := &c.world.plan.cluster
	ref := refTo(name)
	c.flapPolicy(ref)

	if (cluster.maxQueue > 0 && c.random.Chance(tagPercent)) || (cluster.maxQueue == onlyTagLimits && c.random.Chance(extraTagPercent)) {
		limit := wire.Pair{Name: wire.SizeLimitTag, Value: oneOf(c.random, "0", "400", "2kB", "4KiB", "invalid")}
		tag := &wire.TagQueueRequest{QueueRef: ref, Tags: wire.Pairs{limit}}
		return oneOf[wire.Request](c.random, tag, tag, &wire.UntagQueueRequest{QueueRef: ref, TagKeys: wire.Names{limit.Name}})
	}

	change := wire.Pair{Name: wire.AttrMaximumMessageSize, Value: oneOf(c.random, "1024", "1024", "4096")}
	if c.random.Chance(policyPercent) { // it must have no effect unless policies are enforced
		change = wire.Pair{Name: wire.AttrPolicy, Value: c.queuePolicy(name)}
	}
	return &wire.SetQueueAttributesRequest{QueueRef: ref, Attributes: wire.Pairs{change}}
}

// flapPolicy sometimes has the next free clients revoke and grant a queue's policy between publishes, so that a change and a copy that it
// decides share a log entry.
func (c *client) flapPolicy(ref wire.QueueRef) {
	const flapPercent = 20
	w := c.world
	if !w.plan.cluster.enforces || w.plan.hasLoad() || w.plan.work.topics.weights[actRestrict] < oftenRestricts ||
		w.Now() < w.plan.Chaos*2/3 || !c.random.Chance(flapPercent) {
		return
	}

	for _, policy := range slices.Repeat([]string{"", policyOf(allowTopics)}, 6) {
		change := setAttribute(ref.Name, wire.AttrPolicy, policy)
		w.clients.urgent = append(w.clients.urgent, urgentRequest{activity: fanOut},
			urgentRequest{draw: func(*client) wire.Request { return change }})
	}
}

// withPolicy lets most new queues accept copies, and all those of a burst.
func (c *client) withPolicy(queue string, attributes wire.Pairs) wire.Pairs {
	const allowPercent = 85
	if plan := &c.world.plan; plan.cluster.enforces && (plan.load.has(queue) || c.random.Chance(allowPercent)) {
		return attributes.With(wire.AttrPolicy, policyOf(allowTopics))
	}
	return attributes
}

// withSubject gives some published messages a subject, and some a size around the least MaximumMessageSize.
func (c *client) withSubject(m wire.NewMessage) wire.NewMessage {
	const borderSizePercent = 15
	const subjectPercent = 50
	if plan := &c.world.plan; plan.work.topics.refuses && !plan.work.sameSize && !plan.hasLoad() && c.random.Chance(borderSizePercent) {
		m = paddedTo(wire.MinMaximumMessageSize+c.random.Between(-1, 1), m)
	}
	if c.random.Chance(subjectPercent) {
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

// returnDeadLetters selects the peeked messages that can return to their source, or returns nil. A task for the whole queue would usually
// fail early, at a message that was sent there directly.
func (c *client) returnDeadLetters(queue string, seen *wire.PeekResponse) wire.Request {
	const restrictedPercent = 30
	r := &wire.StartMessageMoveTaskRequest{SourceARN: arnOf(queue), Source: queue}
	for _, m := range seen.Messages {
		if source, _ := m.Message.Attributes.Get("DeadLetterQueueSourceArn"); slices.Contains(c.world.plan.work.queues, spec.QueueOf(source)) {
			r.Positions = append(r.Positions, m.Position)
		}
	}

	if r.Positions == nil {
		return nil
	}
	if c.random.Chance(restrictedPercent) { // as the authorizer does for a restricted caller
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

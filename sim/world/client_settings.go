package world

import (
	"fmt"
	"strconv"

	"sqsd/model/lists"
	"sqsd/wire"
)

// settings lists queue attributes, with values that take effect within seconds.
var settings = []struct {
	name   string
	values []int
}{
	{"DelaySeconds", []int{0, 0, 0, 1, 2}},
	{"MaximumMessageSize", []int{1024, 4096, 1048576}},
	{"MessageRetentionPeriod", []int{60, 61, 345600}},
	{"ReceiveMessageWaitTimeSeconds", []int{0, 0, 1, longestQueueWait}},
	{"VisibilityTimeout", []int{0, 1, 2, 3, 5}},
}

const longestQueueWait = 3 // seconds

// attributes draws queue attributes, at least one if some is set.
func (c *client) attributes(queue string, some bool) wire.Pairs {
	var pairs wire.Pairs
	for i, s := range settings {
		if s.name == wire.AttrMessageRetentionPeriod && c.world.isPiling() {
			continue
		}
		if c.random.Chance(30) || (some && i == len(settings)-1 && len(pairs) == 0) {
			pairs = pairs.With(s.name, strconv.Itoa(s.values[c.random.IntN(len(s.values))]))
		}
	}

	if wire.IsFIFO(queue) {
		pairs = c.withDedup(pairs)
	}
	return c.withRedrive(queue, pairs)
}

// withDedup adds random deduplication attributes.
func (c *client) withDedup(pairs wire.Pairs) wire.Pairs {
	if c.random.Chance(30) {
		pairs = pairs.With(wire.AttrContentBasedDedup, oneOf(c.random, "true", "true", "false"))
	}
	if c.random.Chance(30) {
		pairs = pairs.With(wire.AttrDedupScope, oneOf(c.random, "queue", "messageGroup"))
	}
	if c.random.Chance(10) {
		pairs = pairs.With(wire.AttrFIFOThroughputLimit, oneOf(c.random, "perQueue", "perMessageGroupId"))
	}
	return pairs
}

// creation adds the attributes that CreateQueue requires.
func (c *client) creation(queue string, pairs wire.Pairs) wire.Pairs {
	pairs = c.withPolicy(queue, pairs)
	if !wire.IsFIFO(queue) {
		return pairs
	}

	pairs = pairs.With(wire.AttrFIFOQueue, "true")
	if wire.CheckAttributes(wire.MergeAttributes(wire.DefaultAttributes(true), pairs)) != nil {
		pairs = pairs.Without(wire.AttrFIFOThroughputLimit) // the front end rejects it without the matching scope
	}
	return pairs
}

// withRedrive may add a redrive policy, whose target is any queue, including this one or one that never exists. Sometimes it adds a redrive
// allow policy instead.
func (c *client) withRedrive(queue string, pairs wire.Pairs) wire.Pairs {
	const partnerPercent = 65
	if !c.random.Chance(c.world.plan.work.redriven) && !c.world.deletesTargets(beforeIdle) {
		return pairs
	}

	if c.world.plan.dense && c.random.Chance(partnerPercent) {
		policy := wire.RedrivePolicy{TargetARN: arnOf(c.world.plan.partnerOf(queue)), MaxReceiveCount: oneOf(c.random, 1, 1, 2)}
		return pairs.With(wire.AttrRedrivePolicy, policy.String())
	}
	if c.random.Chance(c.world.plan.byDensity(20, 70)) {
		return pairs.With(wire.AttrRedriveAllowPolicy, c.allowPolicy())
	}

	target := c.queueName()
	most := c.random.Between(1, 3)
	if target == queue || wire.IsFIFO(target) != wire.IsFIFO(queue) {
		target = c.queueName() // most policies should be valid
	}
	if c.random.Chance(20) {
		target = c.neverCreated(queue)
	}
	if c.world.isBeforeIdle() && c.random.Chance(50) {
		if other := c.elsewhere(queue); other != "" {
			target = other
			most = 1
		}
	}

	policy := wire.RedrivePolicy{TargetARN: arnOf(target), MaxReceiveCount: most}
	return pairs.With(wire.AttrRedrivePolicy, policy.String())
}

// neverCreated returns the name of a nonexistent queue of the same type.
func (c *client) neverCreated(queue string) string {
	name := oneOf(c.random, "never-created", "not-yet-created", "nowhere")
	if wire.IsFIFO(queue) {
		name += ".fifo"
	}
	return name
}

// elsewhere draws a queue of the same type in another shard. It returns "" if there is none.
func (c *client) elsewhere(queue string) string {
	others := lists.Filter(c.world.plan.work.queues, func(other string) bool {
		return wire.IsFIFO(other) == wire.IsFIFO(queue) && c.world.ownerOf(other) != c.world.ownerOf(queue)
	})
	if others == nil {
		return ""
	}
	return oneOf(c.random, others...)
}

// allowPolicy draws a redrive allow policy.
func (c *client) allowPolicy() string {
	return oneOf(c.random, "", `{"redrivePermission":"allowAll"}`, `{"redrivePermission":"denyAll"}`,
		`{"redrivePermission":"byQueue","sourceQueueArns":["`+arnOf(c.queueName())+`"]}`)
}

func arnOf(queue string) string { return wire.QueueARN(region, account, queue) }

// redriveAtOnce returns a redrive policy that allows one receive.
func redriveAtOnce(target string) string {
	return wire.RedrivePolicy{TargetARN: arnOf(target), MaxReceiveCount: 1}.String()
}

func setAttribute(queue, name, value string) wire.Request {
	return &wire.SetQueueAttributesRequest{QueueRef: refTo(queue), Attributes: wire.Pairs{{Name: name, Value: value}}}
}

// chanceBeforeIdle returns true with the given probability before the run's idle period, and false otherwise.
func (c *client) chanceBeforeIdle(percent int) bool {
	return c.world.Now() < c.world.plan.idle.from && c.random.Chance(percent)
}

// firstSettings draws a queue's initial attributes, with timeouts that expire within the run.
func (c *client) firstSettings(queue string) wire.Pairs {
	var pairs wire.Pairs
	if wire.IsFIFO(queue) {
		pairs = c.withDedup(pairs)
	}

	pairs = pairs.With(wire.AttrVisibilityTimeout, strconv.Itoa(c.random.Between(1, 4)))
	if !c.world.isPiling() && (c.random.Chance(c.world.plan.byDensity(25, 70)) || c.chanceBeforeIdle(60)) {
		pairs = pairs.With(wire.AttrMessageRetentionPeriod, "60")
	}
	return c.creation(queue, pairs)
}

// labelRequest draws a request about tags or permissions.
func (c *client) labelRequest(a action, ref wire.QueueRef) wire.Request {
	keys := wire.Names{"key-0", "key-1", "key-2"}[c.random.IntN(3):]
	keys = keys[:c.random.Between(1, len(keys))]
	label := fmt.Sprintf("label-%d", c.random.IntN(3))

	switch a {
	case actTag:
		tags := lists.Map(keys, func(key string) wire.Pair { return wire.Pair{Name: key, Value: strconv.Itoa(c.random.IntN(100))} })
		return &wire.TagQueueRequest{QueueRef: ref, Tags: tags}
	case actUntag:
		return &wire.UntagQueueRequest{QueueRef: ref, TagKeys: keys}
	case actTags:
		return &wire.ListQueueTagsRequest{QueueRef: ref}
	case actPermit:
		return &wire.AddPermissionRequest{
			QueueRef: ref, Label: label, AWSAccountIDs: wire.Names{"111122223333"}, Actions: wire.Names{"SendMessage"},
		}
	default: // actForbid
		return &wire.RemovePermissionRequest{QueueRef: ref, Label: label}
	}
}

// startTask draws a move task from a queue, usually a dead-letter queue. Sometimes the client peeks first, to choose messages.
func (c *client) startTask(source string) wire.Request {
	if known := c.world.clients.deadLetterQueues; len(known) > 0 && c.random.Chance(80) {
		source = oneOf(c.random, known...)
	}

	if c.random.Chance(40) {
		return &wire.PeekRequest{QueueRef: wire.QueueRef{QueueURL: source, Name: source}, MaxResults: wire.Int(wire.MaxPeekResults)}
	}
	return c.taskFrom(source)
}

// taskFrom draws a move task that returns messages to their source queues, or moves them to another queue of the same type.
func (c *client) taskFrom(source string) *wire.StartMessageMoveTaskRequest {
	r := &wire.StartMessageMoveTaskRequest{SourceARN: arnOf(source), Source: source}

	to := c.queueName()
	if c.world.plan.dense {
		to = c.world.plan.partnerOf(source)
	}
	if other := c.elsewhere(source); other != "" && c.random.Chance(50) {
		to = other
	}

	if c.random.Chance(50) && to != source && wire.IsFIFO(to) == wire.IsFIFO(source) {
		r.DestinationARN, r.Destination = arnOf(to), to
	}
	if c.random.Chance(50) {
		r.MaxNumberOfMessagesPerSecond = wire.Int(oneOf[int32](c.random, 1, 3, 20, wire.MaxMoveRate))
	}

	switch {
	case c.unusually(10): // the destination may be missing
		to = oneOf(c.random, c.queueName(), "missing-"+source)
		if to != source && wire.IsFIFO(to) == wire.IsFIFO(source) {
			r.DestinationARN, r.Destination = arnOf(to), to
		}
	case r.Destination == "" && c.unusually(20): // as the authorizer does for a restricted caller
		r.Permitted = []string{c.queueName()}
	}
	return r
}

// cancelTask draws a task to cancel, usually the latest. It returns nil if none is known.
func (c *client) cancelTask() wire.Request {
	known := c.world.clients.tasks
	if len(known) == 0 {
		return nil
	}

	reference := known[len(known)-1]
	if c.random.Chance(30) {
		reference = known[c.random.IntN(len(known))]
	}
	return &wire.CancelMessageMoveTaskRequest{TaskHandle: reference}
}

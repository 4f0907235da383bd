package world

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// Some runs end with two teams on one cluster, as in docs/operate/shared-clusters.md. The consumer of one team fails, until a quota, a size
// limit or low disk space stops its producers. The other team must not notice. These limits lag, so the scenario pauses after each change
// and then demands the exact response. The clients of a run meet the same limits amid faults, where only a rejection needs a reason.
//
// Blind spots: only this scenario has quotas, and its only fault is a crash.

var teamsWorkload = workload{probes: rarities{
	probeQuota: {Default: 60}, probeDeadLetterLimit: {Default: 60}, probeDeadLettersOnLowDisk: {Default: 150},
	probeReplay: {Default: 60}, probeQuotaOnLowDisk: {Default: 150}, probeSlowSubscriber: {Default: 150},
}}

const (
	probeQuota                replica.Probe = "scenario: a quota stops one team"
	probeDeadLetterLimit      replica.Probe = "scenario: a full dead-letter queue stops its source"
	probeDeadLettersOnLowDisk replica.Probe = "scenario: low disks stop the source of dead letters"
	probeReplay               replica.Probe = "scenario: a full dead-letter queue is replayed into its source"
	probeQuotaOnLowDisk       replica.Probe = "scenario: a large queue within its quota uses low disks"
	probeSlowSubscriber       replica.Probe = "scenario: a subscriber without a consumer stops its topic"
)

const (
	// Team A sends to failing, directly and through a topic, and to spare. Team B has a queue, a topic that feeds it, and a backlog.
	failingQueue, spareQueue, failingTopic   = "team-a-jobs", "team-a-spare", "team-a-events"
	healthyQueue, healthyTopic, backlogQueue = "team-b-jobs", "team-b-events", "team-b-backlog"

	tinyMessage = 8 // bytes
)

type teamsScenario struct {
	*failoverScenario
	random      engine.Random
	deadLetters string // the dead-letter queue of failingQueue
	large       int    // the size of a message that no small queue holds
	serial      int    // makes bodies unique
	elections   int    // their number at the latest startMeasuring, or 0 before the first
	// isInDoubt is set once a request has failed for another reason. The queues' sizes are then unknown, and the scenario demands nothing.
	isInDoubt bool
}

// shareCluster runs that scenario in some runs, and reports whether it has.
func (t *failoverScenario) shareCluster() bool {
	const scenarioPercent = 40
	w := t.world
	r := w.stream("teams")
	isUpgraded := slices.Max(w.seen.Formats.UpgradedAt[:w.shards()]) < w.Now()
	if !w.plan.scenarios || !r.Chance(scenarioPercent) || !isUpgraded || !w.operator.isRedundant() {
		return false
	}

	t.client.judgesLimits = true
	w.queueWithQuota = backlogQueue
	s := &teamsScenario{
		failoverScenario: t, random: r, large: max(100, w.plan.cluster.smallQueue),
		deadLetters: fmt.Sprint(oneOf(r, "team-a-failed-", "failed-"), r.IntN(10)),
	}

	s.createQueues()
	s.failMessages(2)
	s.reachQuota()
	if w.plan.work.keeps {
		s.evictForQuota()
	}
	s.reachDeadLetterLimit()
	if w.plan.cluster.maxQueue > 0 || w.plan.cluster.smallQueue > 0 { // only then do the checks follow the sizes of queues
		s.overflowSubscriber()
	}
	if w.plan.cluster.smallQueue > 0 {
		s.runLowOnSpace()
	}

	for _, name := range []string{failingTopic, healthyTopic} {
		s.do(&wire.DeleteTopicRequest{TopicRef: topicRef(name)})
	}
	for _, name := range []string{failingQueue, spareQueue, healthyQueue, backlogQueue, s.deadLetters} {
		s.do(&wire.DeleteQueueRequest{QueueRef: refTo(name)})
	}
	return true
}

func (s *teamsScenario) createQueues() {
	for _, name := range []string{s.deadLetters, spareQueue, healthyQueue, backlogQueue, failingQueue} {
		s.accept(s.creation(name))
	}

	s.accept(setAttribute(failingQueue, wire.AttrRedrivePolicy, redriveAtOnce(s.deadLetters)))
	s.createTopic(failingTopic, failingQueue, nil)
	s.createTopic(healthyTopic, healthyQueue, nil)
}

func (s *teamsScenario) createTopic(name, subscriber string, attributes wire.Pairs) {
	s.accept(&wire.CreateTopicRequest{Name: name})
	s.accept(&wire.SubscribeRequest{
		TopicRef: topicRef(name), Protocol: "sqs", Endpoint: arnOf(subscriber),
		SubscriptionChange: wire.SubscriptionChange{Attributes: attributes.With(wire.AttrRawDelivery, "true")},
	})
}

func (s *teamsScenario) limit(name string, bytes int) {
	s.accept(&wire.TagQueueRequest{QueueRef: refTo(name), Tags: wire.Pairs{{Name: wire.SizeLimitTag, Value: strconv.Itoa(bytes)}}})
}

func (*teamsScenario) creation(name string) wire.Request {
	return &wire.CreateQueueRequest{
		QueueName: name, Attributes: wire.Pairs{{Name: wire.AttrPolicy, Value: policyOf(allowTopics)}},
		Tags: wire.Pairs{{Name: wire.SizeLimitTag, Value: "0"}},
	}
}

// failMessages leaves failingQueue empty, and n messages in its dead-letter queue.
func (s *teamsScenario) failMessages(n int) {
	for range n {
		s.accept(s.send(failingQueue, s.large))
		for range 2 {
			s.accept(&wire.ReceiveMessageRequest{QueueRef: refTo(failingQueue), VisibilityTimeout: wire.Int(0)})
		}
	}

	s.pause()
	op := s.accept(&wire.GetQueueAttributesRequest{QueueRef: refTo(s.deadLetters), AttributeNames: []string{"All"}})
	if r, ok := op.Response.(*wire.GetQueueAttributesResponse); ok {
		s.isInDoubt = s.isInDoubt || inspect.Attribute(r.Attributes, wire.AttrMessages) != strconv.Itoa(n)
	}
}

// reachQuota gives team A quota for one more message and one more queue. It has two dead letters, two queues and a topic.
func (s *teamsScenario) reachQuota() {
	const crashPercent = 50
	const lastQueue = "team-a-last"
	queues := 4
	if strings.HasPrefix(s.deadLetters, "team-a-") {
		queues++
	}

	s.setQuotas(fmt.Sprintf(`[{"prefix":"team-","maxBytes":1000000},{"prefix":"team-a-","maxBytes":%d,"maxQueues":%d}]`, 3*s.large, queues))
	s.accept(s.send(spareQueue, s.large))
	s.reject(s.send(spareQueue, tinyMessage), saysQuota) // a queue's own size does not lag
	s.accept(s.creation(lastQueue))

	s.pause()
	if s.random.Chance(crashPercent) {
		s.crashNode()
	}

	for _, req := range []wire.Request{
		s.send(failingQueue, tinyMessage), s.send(lastQueue, tinyMessage), s.publish(failingTopic),
		s.creation("team-a-excess"), &wire.CreateTopicRequest{Name: "team-a-excess"},
	} {
		s.reject(req, saysQuota)
	}
	s.accept(s.creation(lastQueue))
	s.useHealthyQueue()

	s.consume(spareQueue)
	s.pause()
	s.accept(s.send(lastQueue, tinyMessage))

	s.accept(&wire.DeleteQueueRequest{QueueRef: refTo(lastQueue)})
	s.setQuotas("[]")
	s.count(probeQuota)
}

func (s *teamsScenario) reachDeadLetterLimit() {
	s.limit(s.deadLetters, 2*s.large)
	s.startMeasuring()
	s.reject(s.send(failingQueue, tinyMessage), saysDeadLetterLimit)
	s.useHealthyQueue()

	s.limit(s.deadLetters, 3*s.large)
	s.pause()
	s.accept(s.send(failingQueue, tinyMessage))
	s.consume(failingQueue)
	s.count(probeDeadLetterLimit)

	s.limit(s.deadLetters, 2*s.large)
	s.replayDeadLetter()
	s.limit(s.deadLetters, 0)
}

// replayDeadLetter holds a message of the full dead-letter queue. The source may then grow by that message and the limit, and no further.
func (s *teamsScenario) replayDeadLetter() {
	op := s.accept(&wire.ReceiveMessageRequest{QueueRef: refTo(s.deadLetters), VisibilityTimeout: wire.Int(60)})
	s.pause()
	s.isInDoubt = s.isInDoubt || len(inspect.Received(op.Response)) == 0 || s.hasNewLeader()
	for range 3 {
		s.accept(s.send(failingQueue, s.large))
	}

	s.pause()
	s.reject(s.send(failingQueue, tinyMessage), saysDeadLetterLimit)

	for range 3 {
		s.consume(failingQueue)
	}
	s.pause()
	s.accept(s.send(failingQueue, tinyMessage))
	s.consume(failingQueue)
	s.count(probeReplay)
}

// overflowSubscriber publishes to a queue without a consumer. The subscription's dead-letter queue is missing at first.
func (s *teamsScenario) overflowSubscriber() {
	const topic, subscriber, overflow = "team-a-news", "team-a-slow", "team-a-overflow"
	s.accept(s.creation(subscriber))
	s.limit(subscriber, 2*tinyMessage)
	s.createTopic(topic, subscriber, wire.Pairs{{Name: wire.AttrRedrivePolicy, Value: subscriptionRedrive(overflow)}})

	var slowest time.Duration // a Publish waits for its copy
	publish := func() {
		s.pause()
		op := s.accept(s.publish(topic))
		slowest = max(slowest, time.Duration(op.Return-op.Call))
	}
	wantStopped := func(after time.Duration) {
		s.world.Until(s.world.Now()+after, nil)
		s.reject(s.publish(topic), saysSubscriberLimit)
		s.useHealthyQueue()
	}

	s.elections = s.world.seen.Leaders.Elections
	for range 4 {
		publish()
	}
	wantStopped(4 * measurementLag) // an idle period must not lift the limit

	s.accept(s.creation(overflow))
	s.limit(overflow, tinyMessage)
	publish()
	publish()
	if slowest < check.LateCopy { // late copies enter the full subscriber, and leave the dead-letter queue empty
		wantStopped(measurementLag)
	}

	for range 4 {
		s.consume(subscriber)
	}
	publish() // the dead-letter queue is not needed any more

	s.accept(&wire.DeleteTopicRequest{TopicRef: topicRef(topic)})
	s.accept(&wire.DeleteQueueRequest{QueueRef: refTo(subscriber)})
	s.accept(&wire.DeleteQueueRequest{QueueRef: refTo(overflow)})
	s.count(probeSlowSubscriber)
}

func (s *teamsScenario) runLowOnSpace() {
	w := s.world
	s.accept(s.send(backlogQueue, s.large))

	until := w.Now() + 2*time.Minute
	w.injectUnscripted(FaultEvent{Kind: faultAllLow, Duration: until - w.Now()})
	w.Until(w.Now()+w.noticeTime()+w.plan.failover(), nil)

	s.startMeasuring()
	s.reject(s.send(failingQueue, tinyMessage), saysLowSpace)
	s.reject(s.publish(failingTopic), saysLowSpace)
	s.reject(s.send(backlogQueue, tinyMessage), saysLowSpace)
	s.useHealthyQueue()
	s.count(probeDeadLettersOnLowDisk)

	s.sendWithinQuota()
	w.Until(until+w.noticeTime(), nil)
	w.balancer.awaitReady()
}

// sendWithinQuota runs on low disks. The subscriber of failingTopic exceeds its quota, and backlogQueue is large but within its own.
func (s *teamsScenario) sendWithinQuota() {
	s.setQuotas(fmt.Sprintf(`[{"prefix":%q,"maxBytes":%d},{"prefix":"team-b-","maxBytes":1000000}]`, failingQueue, s.large))
	s.reject(s.publish(failingTopic), saysLowSpace)

	s.accept(s.send(backlogQueue, s.large))
	s.pause()
	s.reject(s.send(backlogQueue, tinyMessage), saysLowSpace) // it has grown by as much as a small queue may
	s.consume(backlogQueue)
	s.accept(s.send(backlogQueue, tinyMessage))

	s.setQuotas("[]")
	s.count(probeQuotaOnLowDisk)
}

// startMeasuring ends an idle period, during which nodes without quotas do not measure. The requests may be accepted.
func (s *teamsScenario) startMeasuring() {
	s.elections = s.world.seen.Leaders.Elections
	s.do(s.send(failingQueue, tinyMessage))
	s.do(s.publish(failingTopic))
	s.pause()
	for range 2 {
		s.consume(failingQueue)
	}
}

func (s *teamsScenario) useHealthyQueue() {
	for _, req := range []wire.Request{s.send(healthyQueue, tinyMessage), s.publish(healthyTopic)} {
		s.accept(req)
		if s.consume(healthyQueue) == 0 && !s.isInDoubt {
			s.world.findings.Tolerable(model.Live, healthyQueue, "the message of a %s has not arrived, because of another team", req.Action())
		}
	}
}

// consume receives and deletes up to one message.
func (s *teamsScenario) consume(name string) int {
	op := s.accept(&wire.ReceiveMessageRequest{QueueRef: refTo(name), WaitTimeSeconds: wire.Int(2)})
	received := inspect.Received(op.Response)
	for _, m := range received {
		s.accept(&wire.DeleteMessageRequest{QueueRef: refTo(name), ReceiptHandle: m.ReceiptHandle})
	}
	return len(received)
}

func (s *teamsScenario) crashNode() {
	const downtime = 3 * time.Second
	w := s.world
	w.injectUnscripted(FaultEvent{Kind: faultCrash, Node: oneOf(s.random, w.cluster()...).id, Duration: downtime})
	w.Until(w.Now()+downtime+w.plan.failover(), nil)
	w.balancer.awaitReady()
	s.pause()
}

func (s *teamsScenario) setQuotas(list string) {
	mustSucceed(oneOf(s.random, s.world.cluster()...), "quota set", func(ctx context.Context, at *process) error {
		return storeUsers(ctx, at, `{"quotas":`+list+`}`)
	})
	s.pause()
}

func (s *teamsScenario) pause() { s.world.Until(s.world.Now()+measurementLag, nil) }

func (s *teamsScenario) count(p replica.Probe) {
	if !s.isInDoubt {
		s.world.probe(p)
	}
}

func (s *teamsScenario) message(size int) wire.NewMessage {
	s.serial++
	return wire.NewMessage{MessageBody: fmt.Sprintf("team%0*d", size-len("team"), s.serial)}
}

func (s *teamsScenario) send(name string, size int) wire.Request {
	return &wire.SendMessageRequest{QueueRef: refTo(name), NewMessage: s.message(size)}
}

func (s *teamsScenario) publish(topic string) wire.Request {
	return &wire.PublishRequest{TopicRef: topicRef(topic), Entries: []wire.PublishEntry{{NewMessage: s.message(tinyMessage)}}}
}

func (s *teamsScenario) do(req wire.Request) *operation {
	op := s.client.sendTo(oneOf(s.random, s.world.cluster()...).id, req, func() {})
	s.world.clients.awaitResponses()
	s.isInDoubt = s.isInDoubt || (!op.Succeeded() && !namesSharedLimit(op.unavailable))
	return op
}

// hasNewLeader is a tolerance: the node of a new leader may have been idle too, so a limit lags by one more measurement.
func (s *teamsScenario) hasNewLeader() bool {
	return s.elections > 0 && s.world.seen.Leaders.Elections > s.elections
}

func (s *teamsScenario) accept(req wire.Request) *operation {
	op := s.do(req)
	if !op.Succeeded() && !s.isInDoubt {
		s.world.findings.Tolerable(model.Live, req.Resource().Key(), "%s, operation %d, was rejected below every limit: %q", req.Action(),
			model.OperationID(op.ID), op.unavailable.Text)
		s.isInDoubt = true
	}
	return op
}

func (s *teamsScenario) reject(req wire.Request, want phrase) {
	op := s.do(req)
	s.isInDoubt = s.isInDoubt || (op.Succeeded() && s.hasNewLeader())
	if !want.matches(op.unavailable) && !s.isInDoubt {
		engine.Violate(model.NoSilentCorruption, req.Resource().Key(), "%s, operation %d, was not rejected with %q", req.Action(),
			model.OperationID(op.ID), string(want))
	}
}

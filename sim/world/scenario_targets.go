package world

import (
	"fmt"
	"slices"
	"time"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/node/codec"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/follow"
	"sqsd/wire"
)

// In this scenario, one shard transfers dead letters, the messages of move tasks and a topic's copies to four others at once, each in a
// different state. No target may delay another, and every message must end up in one queue, once. The shards of a run share their nodes,
// and so usually their state. The scenario therefore uses the replicas of scenario_timeline.go, where each replica can fail separately.
//
// Blind spots: the scenario has no flow control or splits, and a target rejects messages only because their queue was deleted.

var targetsWorkload = workload{
	isolated: isolated{"targets", runTargetsScenario}, probes: rarities{probeMixedTargets: {Default: 20, Moves: 20}},
}

const probeMixedTargets replica.Probe = "scenario: transfers to shards in different states"

// shardState is a shard's part in the scenario.
type shardState string

const (
	sourceShard    shardState = "source"
	healthyShard   shardState = "healthy"
	downShard      shardState = "down"
	rejectingShard shardState = "rejecting"
	olderShard     shardState = "older"
)

type transferKind string

const (
	deadLetterTransfer transferKind = "dead-letters"
	taskTransfer       transferKind = "moves"
	copyTransfer       transferKind = "copies"
)

// transferPath is one kind of transfer to one shard.
type transferPath struct {
	kind  transferKind
	shard int
	home  string // the queue that keeps rejected messages: their source, or the subscription's dead-letter queue
	to    string
}

type targetsScenario struct {
	*timeline
	states   []shardState      // by shard
	replicas [][]*timelineNode // by shard
	suffix   string            // of all names: ".fifo" or nothing
	topic    string
	bodies   []string // every path carries these
	paths    []transferPath
}

func runTargetsScenario(w *World) {
	const scenarioPercent = 15
	if r := w.stream("mixed targets"); w.plan.scenarios && r.Chance(scenarioPercent) {
		transferToMixedTargets(w.scenarioLog(), r)
		w.probe(probeMixedTargets)
	}
}

func transferToMixedTargets(log *follow.Log, r engine.Random) {
	const restartPercent = 50
	t := newTargetsScenario(log, r)
	t.createPaths()
	t.startTransfers()
	t.checkArrivals(time.Second)

	if r.Chance(restartPercent) {
		t.story += ", then the source restarted"
		for _, n := range t.replicas[t.shardIn(sourceShard)] {
			n.start()
		}
	}

	for _, state := range oneOf(r, []shardState{downShard, olderShard}, []shardState{olderShard, downShard}) {
		t.heal(t.shardIn(state))
		t.checkArrivals(2*t.nodes[0].config.CallTimeout + 3*time.Second) // a transfer's timeout, and an election
	}
}

func newTargetsScenario(log *follow.Log, r engine.Random) *targetsScenario {
	t := &targetsScenario{
		timeline: emptyTimeline(log, r, 0),
		states:   []shardState{sourceShard, healthyShard, downShard, rejectingShard, olderShard},
		suffix:   oneOf(r, "", ".fifo"),
		bodies:   []string{"a", "b", "c", "d"}[:r.Between(2, 4)],
	}
	r.Shuffle(len(t.states), func(i, j int) { t.states[i], t.states[j] = t.states[j], t.states[i] })
	t.story = fmt.Sprintf("the shards were %v", t.states)

	for shard, state := range t.states {
		c := timelineConfig(len(t.states), 1, 2, 3)
		c.Shard = topology.ShardID(shard)
		if state == olderShard {
			c.Format = codec.ServedFormat
		}
		for _, c.Node = range c.Peers {
			t.addNode(c)
		}
		t.replicas = append(t.replicas, t.nodes[shard*len(c.Peers):])
	}

	t.run(5 * time.Second) // elections and format upgrades
	return t
}

func (t *targetsScenario) shardIn(state shardState) int { return slices.Index(t.states, state) }

func (t *targetsScenario) shardOf(resource wire.Resource) int {
	return int(model.Sharding{Initial: len(t.states)}.First(resource.Key()))
}

// nameIn returns a variant of a resource's name that belongs to a shard.
func (t *targetsScenario) nameIn(shard int, like wire.Resource) string {
	variant := like
	for i := 0; ; i++ {
		variant.Name = fmt.Sprint(like.Name, "-", i, t.suffix)
		if t.shardOf(variant) == shard {
			return variant.Name
		}
	}
}

// do returns the response to a request, which must succeed. Time passes only if the request waits.
func (t *targetsScenario) do(req wire.Request) wire.Response {
	var result *replica.Result
	n := t.replicas[t.shardOf(req.Resource())][0]
	n.submit(req, func(r replica.Result) { result = &r })
	t.settle()

	for end := t.now + recoveryTime; result == nil; t.run(n.config.Tick) {
		t.violateIf(t.now > end, model.Live, "%s gets no response", req.Action())
	}

	t.violateIf(result.Err != nil, model.Live, "%s is not served (%v)", req.Action(), result.Err)
	return result.Response
}

// typed adds the attributes of a FIFO queue or topic, if the scenario uses those.
func (t *targetsScenario) typed(fifoAttribute string, attributes wire.Pairs) wire.Pairs {
	if t.suffix == "" {
		return attributes
	}
	return attributes.With(fifoAttribute, "true").With(wire.AttrContentBasedDedup, "true")
}

func (t *targetsScenario) createQueue(shard int, like, deadLetterQueue string) string {
	var attributes wire.Pairs
	if deadLetterQueue != "" {
		attributes = attributes.With(wire.AttrRedrivePolicy, redriveAtOnce(deadLetterQueue))
	}
	name := t.nameIn(shard, wire.Resource{Name: like})
	t.do(&wire.CreateQueueRequest{QueueName: name, Attributes: t.typed(wire.AttrFIFOQueue, attributes)})
	return name
}

func (t *targetsScenario) createPaths() {
	source := t.shardIn(sourceShard)
	t.topic = t.nameIn(source, wire.Resource{Kind: wire.TopicKind, Name: "topic"})
	t.do(&wire.CreateTopicRequest{Name: t.topic, Attributes: t.typed(wire.AttrFIFOTopic, nil)})

	for shard, state := range t.states {
		if shard == source {
			continue
		}
		for _, kind := range []transferKind{deadLetterTransfer, taskTransfer, copyTransfer} {
			name := fmt.Sprintf("%s-%s", state, kind)
			p := transferPath{kind: kind, shard: shard, to: t.createQueue(shard, name, "")}
			switch kind {
			case deadLetterTransfer:
				p.home = t.createQueue(source, name+"-home", p.to)
			case taskTransfer:
				p.home = t.createQueue(source, name+"-home", "")
				t.createQueue(source, name+"-origin", p.home) // only a dead-letter queue can have a move task
			case copyTransfer:
				p.home = t.createQueue(source, name+"-home", "")
				r := &wire.SubscribeRequest{TopicRef: topicRef(t.topic), Protocol: "sqs", Endpoint: arnOf(p.to)}
				r.Attributes = wire.Pairs{}.With(wire.AttrRawDelivery, "true").With(wire.AttrRedrivePolicy, subscriptionRedrive(p.home))
				t.do(r)
			}
			t.paths = append(t.paths, p)
		}
	}

	t.random.Shuffle(len(t.paths), func(i, j int) { t.paths[i], t.paths[j] = t.paths[j], t.paths[i] })
}

const hiddenSeconds = 2

func (t *targetsScenario) receive(queue string) {
	t.do(&wire.ReceiveMessageRequest{QueueRef: refTo(queue), MaxNumberOfMessages: wire.Int(10), VisibilityTimeout: wire.Int(hiddenSeconds)})
}

// startTransfers keeps the messages in flight until the targets are in their states, because a move task needs its destination to start.
func (t *targetsScenario) startTransfers() {
	message := func(body string) wire.NewMessage { return wire.NewMessage{MessageBody: body, MessageGroupID: "g"} }
	for _, p := range t.paths {
		if p.kind == copyTransfer {
			continue
		}
		for _, body := range t.bodies {
			t.do(&wire.SendMessageRequest{QueueRef: refTo(p.home), NewMessage: message(body)})
		}
		t.receive(p.home)
		if p.kind == taskTransfer {
			t.do(&wire.StartMessageMoveTaskRequest{SourceARN: arnOf(p.home), Source: p.home, DestinationARN: arnOf(p.to), Destination: p.to})
		}
	}

	t.impairTargets()
	t.run((hiddenSeconds + 1) * time.Second)

	for _, body := range t.bodies {
		t.do(&wire.PublishRequest{TopicRef: topicRef(t.topic), Entries: []wire.PublishEntry{{NewMessage: message(body)}}})
	}
	for _, p := range t.paths {
		if p.kind == deadLetterTransfer {
			t.receive(p.home)
		}
	}
}

func (t *targetsScenario) impairTargets() {
	for _, p := range t.paths {
		if t.states[p.shard] == rejectingShard {
			t.do(&wire.DeleteQueueRequest{QueueRef: refTo(p.to)})
		}
	}

	replicas := t.replicas[t.shardIn(downShard)]
	survivor := oneOf(t.random, replicas...) // on any other node, the source does not even get an error
	for _, n := range replicas {
		n.muted = n != survivor
	}
}

func (t *targetsScenario) heal(shard int) {
	t.story += fmt.Sprintf(", then the %s one became healthy", t.states[shard])
	t.states[shard] = healthyShard
	for _, n := range t.replicas[shard] {
		n.muted = false
		if n.config.Format < codec.NewestFormat {
			n.config.Format = codec.NewestFormat
			n.start()
		}
	}
}

// checkArrivals waits, and then checks every path that its own target does not block.
func (t *targetsScenario) checkArrivals(after time.Duration) {
	t.run(after)
	for _, p := range t.paths {
		switch state := t.states[p.shard]; {
		case state == downShard:
		case state == rejectingShard:
			t.checkHolds(p.home, t.bodies)
		default:
			if p.kind == deadLetterTransfer && wire.IsFIFO(p.home) { // only a receive moves the group's next message
				t.receive(p.home)
			}
			t.checkHolds(p.to, t.bodies)
			t.checkHolds(p.home, nil)
		}
	}
}

func (t *targetsScenario) checkHolds(queue string, want []string) {
	peek := &wire.PeekRequest{QueueRef: refTo(queue), MaxResults: wire.Int(wire.MaxPeekResults)}
	got := lists.Map(t.do(peek).(*wire.PeekResponse).Messages, func(m wire.PeekedMessage) string { return m.Message.Body })

	if !wire.IsFIFO(queue) {
		slices.Sort(got)
	}
	t.violateIf(!slices.Equal(got, want), model.AtomicMoves, "queue %s has the messages %q, want %q", queue, got, want)
}

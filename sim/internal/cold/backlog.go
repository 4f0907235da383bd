package cold

import (
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"sqsd/model"
	"sqsd/node/queue"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/simdisk"
	"sqsd/wire"
)

// Backlog is a kind of backlog, along with the way in which it drains.
type Backlog string

const (
	standard    Backlog = "standard"
	fifo        Backlog = "FIFO"
	fair        Backlog = "fair"
	redelivered Backlog = "redelivered"
	deadLetters Backlog = "dead letters"
	redrive     Backlog = "redrive"
	expiry      Backlog = "expiry"
)

var (
	// Backlogs lists all kinds.
	Backlogs = []Backlog{standard, fifo, fair, redelivered, deadLetters, redrive, expiry}
	// HeavyBacklogs lists the kinds that every replica reads, and that therefore load a disk most.
	HeavyBacklogs = []Backlog{deadLetters, redrive, expiry}
)

const (
	manyGroups = 300
	// hiddenSeconds outlasts the receives that prepare a backlog.
	hiddenSeconds = 5
	minRetention  = 60 // seconds
	// backlogPerTarget is the ratio of a backlog's consumers to those of the queue that its messages move to.
	backlogPerTarget = 10
	// backlogPerRival is the ratio of a redriven backlog to another in its shard, whose consumers compete with the task for the disk.
	backlogPerRival = 5
)

var namespace = queue.Namespace{Account: "000000000000", Region: "us-east-1"}

func (t *scenario) shardOf(name string) int {
	return int(model.Sharding{Initial: t.shards}.First(name))
}

// prepareBacklogs stores the backlogs, and lets them leave the cache. The result starts to drain them.
func (t *scenario) prepareBacklogs() (resume func()) {
	var resumes []func()
	for shard := range t.backlogs {
		resumes = append(resumes, t.prepareBacklog(shard))
	}

	if t.Backlog == expiry {
		t.sleep((minRetention - 1) * time.Second)
	} else {
		t.sleep(simdisk.CacheTime + hiddenSeconds*time.Second)
	}

	return func() {
		for _, resume := range resumes {
			resume()
		}
	}
}

func (t *scenario) prepareBacklog(shard int) (resume func()) {
	target := t.createQueue(t.random.IntN(t.shards), fmt.Sprint("target", shard, "-"), nil)
	groups := engine.OneOf(t.random, 0, manyGroups)
	consumers := t.consumers
	var attributes wire.Pairs
	switch t.Backlog {
	case standard:
		groups = 0
	case fifo:
		groups = manyGroups
		attributes = attributes.With(wire.AttrFIFOQueue, "true").With(wire.AttrContentBasedDedup, "true")
	case fair:
		groups = manyGroups
	case deadLetters:
		attributes = redrivePolicy(target)
	case expiry:
		attributes = attributes.With(wire.AttrMessageRetentionPeriod, strconv.Itoa(minRetention))
	}

	source := t.createQueue(shard, "backlog", attributes)
	t.fill(source, t.messages, groups)

	resume = func() { t.startConsumers(source, consumers) }
	switch t.Backlog {
	case redelivered:
		t.failHalf(source)
	case deadLetters:
		t.failHalf(source)
		resume = func() {
			t.startConsumers(source, consumers)
			t.startConsumers(target, consumers/backlogPerTarget)
		}
	case redrive:
		t.createQueue(shard, "origin", redrivePolicy(source)) // only a dead-letter queue can have a move task
		move := &wire.StartMessageMoveTaskRequest{
			SourceARN: namespace.ARN(source.Name), Source: source.Name, DestinationARN: namespace.ARN(target.Name), Destination: target.Name,
		}
		rival := t.createQueue(shard, "rival", nil)
		t.fill(rival, t.messages/backlogPerRival, manyGroups)
		resume = func() {
			t.call(move, func(wire.Response) { t.startConsumers(target, consumers/backlogPerTarget) })
			t.startConsumers(rival, consumers/backlogPerRival)
		}
	case expiry:
		resume = func() { t.watchExpiry(source) }
	}
	return resume
}

func redrivePolicy(to wire.QueueRef) wire.Pairs {
	policy := wire.RedrivePolicy{TargetARN: namespace.ARN(to.Name), MaxReceiveCount: 1}
	return wire.Pairs{}.With(wire.AttrRedrivePolicy, policy.String())
}

func (t *scenario) createQueue(shard int, prefix string, attributes wire.Pairs) wire.QueueRef {
	suffix := ""
	if _, isFIFO := attributes.Get(wire.AttrFIFOQueue); isFIFO {
		suffix = ".fifo"
	}

	for i := 0; ; i++ {
		if name := fmt.Sprint(prefix, i, suffix); t.shardOf(name) == shard {
			t.do(&wire.CreateQueueRequest{QueueName: name, Attributes: attributes})
			return wire.QueueRef{Name: name}
		}
	}
}

// fill sends n messages. Random groups scatter the messages of each receive.
func (t *scenario) fill(ref wire.QueueRef, n, groups int) {
	var sends []wire.Request
	for batch := range n / wire.MaxBatchEntries {
		send := &wire.SendMessageBatchRequest{QueueRef: ref}
		for i := range wire.MaxBatchEntries {
			m := wire.NewMessage{MessageBody: fmt.Sprint(ref.Name, "/", batch, "-", i)}
			if groups > 0 {
				m.MessageGroupID = strconv.Itoa(t.random.IntN(groups))
			}
			send.Entries = append(send.Entries, wire.SendMessageBatchEntry{ID: strconv.Itoa(i), NewMessage: m})
			t.stored[m.MessageBody] = true
		}
		sends = append(sends, send)
	}
	t.do(sends...)
}

// failHalf receives all messages and deletes about half, which scatters the rest.
func (t *scenario) failHalf(ref wire.QueueRef) {
	var receives, deletes []wire.Request
	for range t.messages / wire.MaxReceiveMessages {
		receives = append(receives, receive(ref, hiddenSeconds, 0))
	}

	for _, r := range t.do(receives...) {
		got := r.(*wire.ReceiveMessageResponse).Messages
		t.random.Shuffle(len(got), func(i, j int) { got[i], got[j] = got[j], got[i] })
		if len(got) > 1 {
			deletes = append(deletes, t.process(ref, got[:len(got)/2]))
		}
	}
	t.do(deletes...)
}

func receive(ref wire.QueueRef, visibility, wait int32) wire.Request {
	return &wire.ReceiveMessageRequest{
		QueueRef: ref, MaxNumberOfMessages: wire.Int(wire.MaxReceiveMessages), VisibilityTimeout: wire.Int(visibility),
		WaitTimeSeconds: wire.Int(wait),
	}
}

// process checks received messages, and returns the request that deletes them.
func (t *scenario) process(ref wire.QueueRef, got []wire.Message) wire.Request {
	req := &wire.DeleteMessageBatchRequest{QueueRef: ref}
	for i, m := range got {
		if !t.stored[m.Body] {
			t.violate(model.NoSilentCorruption, "a consumer received the body %q, which was deleted or never sent", m.Body)
		}
		delete(t.stored, m.Body)
		req.Entries = append(req.Entries, wire.DeleteMessageBatchEntry{ID: strconv.Itoa(i), ReceiptHandle: m.ReceiptHandle})
	}
	return req
}

func (t *scenario) startConsumers(ref wire.QueueRef, n int) {
	for range n {
		t.consume(ref)
	}
}

// consume hides messages for longer than the scenario lasts, so that the backlog does not drain if a response is lost.
func (t *scenario) consume(ref wire.QueueRef) {
	const visibility, wait = 3600, 20 // seconds
	t.call(receive(ref, visibility, wait), func(r wire.Response) {
		if got := r.(*wire.ReceiveMessageResponse).Messages; len(got) > 0 {
			t.call(t.process(ref, got), func(wire.Response) { t.consume(ref) })
		} else {
			t.consume(ref)
		}
	})
}

func (t *scenario) watchExpiry(ref wire.QueueRef) {
	t.call(&wire.GetQueueAttributesRequest{QueueRef: ref}, func(r wire.Response) {
		if count, _ := r.(*wire.GetQueueAttributesResponse).Attributes.Get(wire.AttrMessages); count == "0" {
			maps.DeleteFunc(t.stored, func(body string, _ bool) bool { return strings.HasPrefix(body, ref.Name+"/") })
		} else {
			t.After(time.Second, func() { t.watchExpiry(ref) })
		}
	})
}

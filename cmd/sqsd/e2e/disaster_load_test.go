//go:build interop && linux

package e2e

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsd/node/topology"
	"sqsd/wire"
)

const (
	auditedBacklog    = 30 // messages that a worker leaves in its queue, so that a recovery has some to keep
	auditedVisibility = 5 * time.Second
	auditedPause      = 200 * time.Millisecond
)

// auditedQueue is a queue with one worker, which sends, receives and deletes messages, and records the fate of each.
type auditedQueue struct {
	name   string
	shard  topology.ShardID
	client *sqs.Client // its own, because an SDK client stops retrying after many failures

	topic     *string // if set, the worker publishes instead of sending
	topics    *sns.Client
	sendShard topology.ShardID // of the topic, or else of the queue

	lastSend atomic.Pointer[time.Time] // when the latest acknowledged send began

	// The worker owns the remaining fields until it has ended.
	calls      int
	failures   []failedCall
	acked      map[string]time.Time // by body
	order      []string             // the bodies, in the order of their acknowledged deletes
	ids        map[string]string    // of the received messages, by body
	deleted    map[string]time.Time // when the delete was acknowledged, by message ID
	copies     int                  // messages that a retried send or a recovered topic has stored twice
	redelivery []time.Time          // for each message that was received after its delete: when that was acknowledged
}

type failedCall struct {
	began time.Time
	err   error
}

func newAuditedQueue(t *testing.T, proxy *haproxy, format string, shard int) *auditedQueue {
	t.Helper()
	q := &auditedQueue{
		name: nameInShard(format, queueKey, shard, disasterShards), shard: topology.ShardID(shard), sendShard: topology.ShardID(shard),
		client: proxy.client(), acked: map[string]time.Time{}, ids: map[string]string{}, deleted: map[string]time.Time{},
	}
	create := &sqs.CreateQueueInput{QueueName: &q.name}
	if wire.IsFIFO(q.name) {
		create.Attributes = map[string]string{"FifoQueue": "true"}
	}
	_, err := q.client.CreateQueue(t.Context(), create)
	must(t, err)
	return q
}

// startAudited starts three workers per shard: on a standard queue, a FIFO queue, and a subscriber of a FIFO topic in the next shard. The
// returned function has them drain their queues, and waits for that.
func startAudited(t *testing.T, proxy *haproxy) (queues []*auditedQueue, drain func()) {
	t.Helper()
	for shard := range disasterShards {
		q := newAuditedQueue(t, proxy, "copies-%d.fifo", shard)
		q.topics, q.sendShard = proxy.topics("any"), (q.shard+1)%disasterShards
		q.topic = createTopic(t, q.topics, nameInShard("topic-%d.fifo", topicKey, int(q.sendShard), disasterShards))
		subscribe(t, q.topics, q.topic, q.name, rawDelivery)
		queues = append(queues, newAuditedQueue(t, proxy, "queue-%d", shard), newAuditedQueue(t, proxy, "queue-%d.fifo", shard), q)
	}
	sending, stop := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	for _, q := range queues {
		workers.Go(func() { q.work(t.Context(), sending) })
	}
	t.Cleanup(workers.Wait)
	return queues, func() {
		stop()
		workers.Wait()
	}
}

func (q *auditedQueue) work(ctx, sending context.Context) {
	pace := time.NewTicker(auditedPause)
	defer pace.Stop()
	for n := 0; sending.Err() == nil; n++ {
		q.send(ctx, fmt.Sprint("message-", n))
		if len(q.acked) > auditedBacklog {
			q.consume(ctx, 1)
		}
		<-pace.C
	}
	for deadline := time.Now().Add(waitLimit); ctx.Err() == nil && time.Now().Before(deadline) && !q.isEmpty(ctx); <-pace.C {
		q.consume(ctx, 10)
	}
}

// call makes a call, and reports whether it succeeded.
func (q *auditedQueue) call(do func() error) bool {
	began, err := time.Now(), do()
	if q.calls++; err != nil {
		q.failures = append(q.failures, failedCall{began, err})
	}
	return err == nil
}

func (q *auditedQueue) send(ctx context.Context, body string) {
	began := time.Now()
	var group, id *string
	if wire.IsFIFO(q.name) {
		group, id = new("all"), &body
	}
	if q.call(func() (err error) {
		if q.topic != nil {
			_, err = q.topics.Publish(ctx, &sns.PublishInput{TopicArn: q.topic, Message: &body, MessageGroupId: group, MessageDeduplicationId: id},
				func(o *sns.Options) { o.RetryMaxAttempts = 3 })
			return err
		}
		_, err = q.client.SendMessage(ctx,
			&sqs.SendMessageInput{QueueUrl: &q.name, MessageBody: &body, MessageGroupId: group, MessageDeduplicationId: id})
		return err
	}) {
		q.acked[body] = time.Now()
		q.lastSend.Store(&began)
	}
}

func (q *auditedQueue) consume(ctx context.Context, limit int32) {
	var got *sqs.ReceiveMessageOutput
	began := time.Now()
	if !q.call(func() (err error) {
		got, err = q.client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
			QueueUrl: &q.name, MaxNumberOfMessages: limit, VisibilityTimeout: int32(auditedVisibility.Seconds()),
		})
		return err
	}) || len(got.Messages) == 0 {
		return
	}
	var entries []types.DeleteMessageBatchRequestEntry
	for i, m := range got.Messages {
		if at, was := q.deleted[*m.MessageId]; was {
			q.redelivery = append(q.redelivery, at)
		} else if id := q.ids[*m.Body]; id != "" && id != *m.MessageId {
			q.copies++
		}
		q.ids[*m.Body] = *m.MessageId
		entries = append(entries, types.DeleteMessageBatchRequestEntry{Id: new(strconv.Itoa(i)), ReceiptHandle: m.ReceiptHandle})
	}
	q.call(func() error {
		gone, err := q.client.DeleteMessageBatch(ctx, &sqs.DeleteMessageBatchInput{QueueUrl: &q.name, Entries: entries})
		if err == nil && len(gone.Failed) == 0 && time.Since(began) < auditedVisibility { // a later delete need not take effect
			for _, m := range got.Messages {
				q.deleted[*m.MessageId], q.order = time.Now(), append(q.order, *m.Body)
			}
		}
		return err
	})
}

// isEmpty reports whether the queue has no messages in any state, or does not exist.
func (q *auditedQueue) isEmpty(ctx context.Context) bool {
	all := []types.QueueAttributeName{"All"}
	got, err := q.client.GetQueueAttributes(ctx, &sqs.GetQueueAttributesInput{QueueUrl: &q.name, AttributeNames: all})
	if err != nil {
		return isMissingQueue(err)
	}
	return got.Attributes["ApproximateNumberOfMessages"] == "0" && got.Attributes["ApproximateNumberOfMessagesNotVisible"] == "0"
}

func isMissingQueue(err error) bool {
	_, is := errors.AsType[*types.QueueDoesNotExist](err)
	return is
}

// waitSends waits until each queue has acknowledged a send that began after a time.
func waitSends(t *testing.T, queues []*auditedQueue, after time.Time) {
	t.Helper()
	for _, q := range queues {
		eventually(t, func() bool { return q.lastSend.Load() != nil && q.lastSend.Load().After(after) })
	}
}

// mayUndo reports whether the recovery may have undone a request that a shard acknowledged at a time.
func (d *disaster) mayUndo(shard topology.ShardID, at time.Time) bool {
	const responseTime = 4 * time.Second // a Publish waits up to three seconds for its copies
	until, recovered := d.keptUntil[shard]
	return recovered && !at.Before(until) && at.Before(d.lostAt.Add(responseTime))
}

// auditMessages accounts for every acknowledged send and delete, and returns the number of lost messages.
func (d *disaster) auditMessages(t *testing.T) (lost int) {
	t.Helper()
	var acked, redelivered, copies int
	for _, q := range d.queues {
		for body, at := range q.acked {
			if q.ids[body] != "" {
				continue
			}
			if lost++; !d.mayUndo(q.shard, at) && !d.mayUndo(q.sendShard, at) {
				t.Errorf("%s in shard %d: %s was acknowledged at %v and is lost", q.name, q.shard, body, at)
			}
		}
		for _, at := range q.redelivery {
			if !d.mayUndo(q.shard, at) {
				t.Errorf("%s in shard %d: a message that was deleted at %v came back", q.name, q.shard, at)
			}
		}
		if wire.IsFIFO(q.name) {
			q.auditOrder(t)
		}
		acked, redelivered, copies = acked+len(q.acked), redelivered+len(q.redelivery), copies+q.copies
	}
	if t.Failed() {
		t.Logf("the nodes were lost at %v, and the shards keep everything until %v", d.lostAt, d.keptUntil)
	}
	t.Logf("messages: %d acknowledged, %d lost, %d received after their delete, %d stored twice", acked, lost, redelivered, copies)
	return lost
}

// auditOrder checks that the worker first consumed the acknowledged messages in the order in which it had sent them.
func (q *auditedQueue) auditOrder(t *testing.T) {
	t.Helper()
	seen, last := map[string]bool{}, ""
	for _, body := range q.order {
		at, acked := q.acked[body]
		if !acked || seen[body] {
			continue
		}
		if at.Before(q.acked[last]) {
			t.Errorf("%s in shard %d: %s overtook %s", q.name, q.shard, last, body)
		}
		seen[body], last = true, body
	}
}

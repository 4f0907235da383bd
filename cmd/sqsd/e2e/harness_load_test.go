package e2e

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsd/node/topology"
)

// load is a set of clients that send to a queue, half of the messages with a delay, and receive with long polls while nodes stop and start.
// They retry a failed request on the next node.
type load struct {
	nodes []*sqs.Client
	url   *string
	ctx   context.Context
	ended sync.WaitGroup

	history
	stopping bool
	publish  func(body string) error // nil until addTopic
	pace     <-chan time.Time        // one tick per round of a worker; nil for no rate limit
	// ids maps received bodies to message IDs. While shards move, a send that a proxy retries may be stored twice, with different IDs. It is
	// nil if duplicates are not allowed.
	ids map[string]string
}

// history records the messages that clients have observed, and their failed requests.
type history struct {
	mu       sync.Mutex
	sent     int
	missing  map[string]bool // acknowledged, and not received yet
	received map[string]bool
	resent   map[string]bool
	once     bool                 // retried sends must not create duplicates
	deleted  map[string]time.Time // when the delete was acknowledged
	twice    []string             // received after it was deleted
	failed   []error              // the requests that had to be retried
	slowest  time.Duration        // the longest send, including retries
	first    time.Time            // the first successful send
	progress chan struct{}        // has a token after a message was received
}

func newHistory() history {
	return history{missing: map[string]bool{}, received: map[string]bool{}, resent: map[string]bool{}, deleted: map[string]time.Time{},
		progress: make(chan struct{}, 1)}
}

func (l *history) recordSent(body string, took time.Duration, again bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sent++; l.sent == 1 {
		l.first = time.Now()
	}
	l.slowest = max(l.slowest, took)
	if again {
		l.resent[body] = true
	}
	if !l.received[body] {
		l.missing[body] = true
	}
}

// recordReceived records the messages of a receive that started at the given time.
func (l *history) recordReceived(bodies []string, asked time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, body := range bodies {
		if at, gone := l.deleted[body]; gone && at.Before(asked) {
			l.twice = append(l.twice, body)
		}
		l.received[body] = true
		delete(l.missing, body)
	}
	select {
	case l.progress <- struct{}{}:
	default:
	}
}

func (l *history) recordDeleted(bodies []string, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, body := range bodies {
		l.deleted[body] = at
	}
}

func (l *history) recordFailure(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failed = append(l.failed, err)
}

// time restarts the measurement of the slowest send.
func (l *history) time() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.slowest = 0
}

// wantNoFailure checks that no request has failed since the previous check.
func (l *history) wantNoFailure(t *testing.T, when string) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.failed) > 0 {
		t.Errorf("%s: %d calls failed, the first: %v", when, len(l.failed), l.failed[0])
	}
	l.failed = nil
}

// verifyDeliveries checks that each message was received, and none after its deletion, except for allowed duplicates.
func (l *history) verifyDeliveries(t *testing.T) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	t.Logf("%d messages, %.0f a second: %d were sent again, and %d were there twice", l.sent,
		float64(l.sent)/time.Since(l.first).Seconds(), len(l.resent), len(l.twice))
	if !l.once {
		l.twice = slices.DeleteFunc(l.twice, func(body string) bool { return l.resent[body] })
	}
	if len(l.missing) > 0 {
		t.Errorf("%d of %d messages were acknowledged and never received", len(l.missing), l.sent)
	}
	if len(l.twice) > 0 || len(l.deleted) == 0 {
		t.Errorf("of %d messages that were deleted %d were received again: %q", len(l.deleted), len(l.twice), l.twice)
	}
}

func startLoad[S interface {
	client(...func(*sqs.Options)) *sqs.Client
}](t *testing.T, nodes []S) *load {
	t.Helper()
	var clients []*sqs.Client
	for _, c := range nodes {
		clients = append(clients, c.client(func(o *sqs.Options) { o.RetryMaxAttempts = 1 }))
	}
	return startLoadOn(t, clients, "load", 4, 4*waitLimit, nil)
}

// startLoadOn starts workers on a new queue, with a time limit.
func startLoadOn(t *testing.T, nodes []*sqs.Client, queue string, workers int, within time.Duration, pace <-chan time.Time) *load {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), within)
	l := &load{ctx: ctx, nodes: nodes, history: newHistory(), pace: pace}
	if pace != nil {
		l.ids = map[string]string{}
	}
	if !l.ask(0, func(c *sqs.Client) error {
		out, err := c.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: &queue, Attributes: map[string]string{
			"VisibilityTimeout": "2", // redelivers the messages of a lost response soon
		}})
		if err == nil {
			l.url = out.QueueUrl
		}
		return err
	}) {
		t.Fatalf("no node makes the queue: %v", l.failed)
	}
	for worker := range workers {
		l.ended.Go(func() { l.work(worker) })
	}
	t.Cleanup(func() {
		cancel()
		l.ended.Wait()
	})
	return l
}

// addTopic makes the workers of startLoad also publish through p, and waits until one has. The topic and the queue are in different shards,
// so each copy is pending for a while.
func (l *load) addTopic(t *testing.T, p *process, shards int) {
	t.Helper()
	c := p.topics("any")
	topic := createTopic(t, c, nameInShard("events%d", topicKey, (int(topology.ShardOf("load", shards))+1)%shards, shards))
	subscribe(t, c, topic, "load", rawDelivery)
	var published atomic.Bool
	l.mu.Lock()
	l.publish = func(body string) error {
		_, err := c.Publish(l.ctx, &sns.PublishInput{TopicArn: topic, Message: &body}, func(o *sns.Options) { o.RetryMaxAttempts = 1 })
		published.CompareAndSwap(false, err == nil)
		return err
	}
	l.mu.Unlock()
	eventually(t, published.Load)
}

// work sends and receives until the load is stopped and no message is missing.
func (l *load) work(worker int) {
	for i := 0; ; i++ {
		l.mu.Lock()
		publish, stopping, done := l.publish, l.stopping, l.stopping && len(l.missing) == 0
		l.mu.Unlock()
		if done || l.ctx.Err() != nil {
			return
		}
		if !stopping {
			for n := range 6 {
				l.send(worker+i, fmt.Sprintf("%d.%d of worker %d", i, n, worker), int32(n%2))
			}
			if body := fmt.Sprintf("%d published by worker %d", i, worker); publish != nil {
				if began := time.Now(); l.succeeds(publish(body)) {
					l.recordSent(body, time.Since(began), false)
				}
			}
		}
		l.receive(worker + i)
		if l.pace != nil {
			<-l.pace
		}
	}
}

// ask tries the nodes in turn until one responds or the load times out.
func (l *load) ask(first int, call func(*sqs.Client) error) (responded bool) {
	for n := first; l.ctx.Err() == nil; n++ {
		if l.succeeds(call(l.nodes[n%len(l.nodes)])) {
			return true
		}
	}
	return false
}

func (l *load) succeeds(err error) bool {
	if err != nil && l.ctx.Err() == nil {
		l.recordFailure(err)
	}
	return err == nil
}

func (l *load) send(first int, body string, delay int32) {
	began, calls, again := time.Now(), 0, false
	if l.ask(first, func(c *sqs.Client) error {
		calls++
		out, err := c.SendMessage(l.ctx, &sqs.SendMessageInput{QueueUrl: l.url, MessageBody: &body, DelaySeconds: delay})
		if err != nil {
			return err
		}
		attempts, _ := retry.GetAttemptResults(out.ResultMetadata)
		again = calls > 1 || len(attempts.Results) > 1
		return nil
	}) {
		l.recordSent(body, time.Since(began), again)
	}
}

func (l *load) receive(first int) {
	l.ask(first, func(c *sqs.Client) error {
		began := time.Now()
		out, err := c.ReceiveMessage(l.ctx, &sqs.ReceiveMessageInput{QueueUrl: l.url, MaxNumberOfMessages: 10, WaitTimeSeconds: 2})
		if err != nil || len(out.Messages) == 0 {
			return err
		}
		var entries []types.DeleteMessageBatchRequestEntry
		var bodies []string
		for i, m := range out.Messages {
			l.recordDuplicate(*m.Body, *m.MessageId)
			bodies = append(bodies, *m.Body)
			entries = append(entries, types.DeleteMessageBatchRequestEntry{Id: new(strconv.Itoa(i)), ReceiptHandle: m.ReceiptHandle})
		}
		l.recordReceived(bodies, began)
		// If the delete fails, the messages are redelivered.
		gone, err := c.DeleteMessageBatch(l.ctx, &sqs.DeleteMessageBatchInput{QueueUrl: l.url, Entries: entries})
		// A later delete may have no effect, because another worker may have received the message.
		if inTime := time.Since(began) < time.Second; l.succeeds(err) && inTime && len(gone.Failed) == 0 {
			l.recordDeleted(bodies, time.Now())
		}
		return nil
	})
}

// recordDuplicate records a duplicate if a body arrives with a second message ID.
func (l *load) recordDuplicate(body, id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if first := l.ids[body]; first != "" && first != id {
		l.resent[body] = true
	} else if l.ids != nil {
		l.ids[body] = id
	}
}

// wantProgress waits until a client receives something.
func (l *history) wantProgress(t *testing.T) {
	t.Helper()
	l.forgetProgress()
	l.waitProgress(t)
}

func (l *history) forgetProgress() {
	select {
	case <-l.progress:
	default:
	}
}

func (l *history) waitProgress(t *testing.T) {
	t.Helper()
	select {
	case <-l.progress:
	case <-time.After(waitLimit):
		l.wantNoFailure(t, "until now")
		t.Fatal("clients receive nothing any more")
	}
}

// finish stops sending, and waits until every acknowledged message has been received.
func (l *load) finish(t *testing.T) {
	t.Helper()
	l.mu.Lock()
	l.stopping = true
	l.mu.Unlock()
	l.ended.Wait()
	l.verifyDeliveries(t)
}

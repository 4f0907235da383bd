//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/aws/aws-sdk-go-v2/service/sns"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"sqsd/jepsen/harness"
	"sqsd/jepsen/internal/testbed"
	"sqsd/jepsen/internal/traffic"
)

// The lasting queues and topic, whose messages the ledger audits. Each shard also has a queue for bulk.
const (
	standard    = "standard"
	fifo        = "orders.fifo"
	fair        = "fair"
	poison      = "poison" // its consumer deletes nothing
	deadLetters = "dead-letters"
	topic       = "events"
)

const (
	smallBytes = 300
	// Bulk messages are large, so that one consumer per queue keeps up on a busy machine. A backlog would look like a leak.
	bulkBytes = 250_000
	bulkBatch = 2
	// bulkDelay keeps messages until a checkpoint has written them to the state store, so that it has something to compact.
	bulkDelay = 30
)

// load is the clients of a cluster.
type load struct {
	client
	cluster *cluster
	bulk    []string // a queue in each shard
	queues  []string // all lasting queues
	ledger  traffic.Ledger
}

// newLoad creates the lasting user, queues and topic.
func newLoad(ctx context.Context, c *cluster) (*load, error) {
	ctx, cancel := context.WithTimeout(ctx, harness.WaitLimit)
	defer cancel()

	admin, err1 := c.addUser(ctx, "admin", map[string]string{"name": "admin"})
	bulk, err2 := c.OneQueuePerShard("bulk")
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}

	l := &load{client: c.newClient(admin), cluster: c, bulk: bulk}
	l.queues = slices.Concat([]string{standard, fifo, fair, deadLetters, poison}, bulk)
	for _, queue := range l.queues {
		if err := l.createQueue(ctx, queue, topic, map[string]string{poison: deadLetters}[queue]); err != nil {
			return nil, err
		}
	}

	_, err := l.sns.CreateTopic(ctx, &sns.CreateTopicInput{Name: new(topic)})
	return l, errors.Join(err, errorOf(l.subscribe(ctx, topic, standard)), errorOf(l.subscribe(ctx, topic, fair)))
}

func errorOf[T any](_ T, err error) error { return err }

func (l *load) activities() []*activity {
	return []*activity{
		{name: "sends", perSecond: *sendRate, round: l.sendSmall},
		{name: "bulk", perSecond: *bulkRate * 1e6 / (bulkBatch * bulkBytes), round: l.sendBulk},
		{name: "queues", perSecond: *churnRate, round: l.churnQueues},
		{name: "users", perSecond: *churnRate / 4, round: l.churnUser},
		{name: "connections", perSecond: *connectionRate, round: l.cluster.churnConnection},
		{name: "scrapes", perSecond: 0.5, round: l.cluster.scrape},
		{name: "commands", perSecond: 0.1, round: l.cluster.operate},
	}
}

func (l *load) sendSmall(ctx context.Context, n int) error {
	body, record := l.ledger.NewMessage(smallBytes)
	to := []string{standard, fifo, fair, poison, topic}[n%5]
	if to == topic {
		return record(l.publish(ctx, topic, []string{standard, fair}[n%2], body))
	}
	return record(errorOf(l.sqs.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: &to, MessageBody: &body, MessageGroupId: groupFor(to)})))
}

func (l *load) sendBulk(ctx context.Context, n int) error {
	request := &sqs.SendMessageBatchInput{QueueUrl: &l.bulk[n%len(l.bulk)]}
	records := map[string]func(error) error{}
	for i := range bulkBatch {
		id := strconv.Itoa(i)
		body, record := l.ledger.NewMessage(bulkBytes)
		request.Entries = append(request.Entries, types.SendMessageBatchRequestEntry{Id: &id, MessageBody: &body, DelaySeconds: bulkDelay})
		records[id] = record
	}

	response, err := l.sqs.SendMessageBatch(ctx, request)
	if err != nil {
		return err
	}

	for _, entry := range response.Successful {
		records[*entry.Id](nil)
	}
	return traffic.EntryError("SendMessageBatch", response.Failed)
}

// consumeAll consumes the lasting queues until ctx ends. It ignores errors, because the audit finds what they leave behind.
func (l *load) consumeAll(ctx context.Context) {
	var consumers sync.WaitGroup
	for _, queue := range l.queues {
		consumers.Go(func() {
			for ctx.Err() == nil {
				if l.consume(ctx, queue) != nil {
					testbed.Sleep(ctx, retryPause)
				}
			}
		})
	}
	consumers.Wait()
}

func (l *load) consume(ctx context.Context, queue string) error {
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	const wait = 5 // seconds
	if queue == poison {
		return errorOf(l.sqs.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: &queue, MaxNumberOfMessages: 10, WaitTimeSeconds: wait}))
	}
	bodies, err := traffic.Consume(ctx, l.sqs, &queue, wait)
	l.ledger.Receive(bodies...)
	return err
}

// audit consumes the lasting queues until every acknowledged message has arrived. Duplicates are legal, because clients retry.
func (l *load) audit(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, harness.WaitLimit)
	defer cancel()
	go func() {
		harness.Until(ctx, func() bool { return l.ledger.Audit().Stranded == 0 })
		cancel()
	}()

	l.consumeAll(ctx)
	lost := l.ledger.Audit().Stranded
	fmt.Printf("messages     %7d acknowledged, %d lost\n", l.ledger.Sent(), lost)
	if lost > 0 {
		return fmt.Errorf("%d acknowledged messages were never received", lost)
	}
	return nil
}

package jepsen

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"sqsd/wire"
)

// maxReceives is the maxReceiveCount of all redrive policies.
const maxReceives = 2

// groupsOfProducer is the number of groups per producer. It needs several, because a delivery that is left to expire blocks its group.
const groupsOfProducer = 16

// largeBytes is above the default of replica.Config.LinkedBodyBytes.
const largeBytes = 40_000

// Load describes a workload, which runs until it is stopped.
type Load struct {
	// Queues are the names of the queues; they are created first. In a FIFO queue each producer has groups of its own.
	Queues []string
	// DeadLetters maps a queue to the queue that gets its messages after maxReceives receives. Consumers of a source queue delete only about
	// half of their deliveries. A dead-letter queue must precede its sources in Queues.
	DeadLetters map[string]string
	// MetadataQueues are empty queues that the metadata clients use instead of Queues, if there are any. They have no timers, so a deposed
	// leader could serve a stale read of them without noticing.
	MetadataQueues []string
	// Topics are created after the queues.
	Topics []Topic
	// Bursts run beside the other clients, if they have any clients.
	Bursts Bursts
	// Producers, Consumers and MetadataClients are numbers of clients. Metadata clients tag queues and read tags and attributes.
	Producers, Consumers, MetadataClients int
	// LargeEvery, unless it is 0, makes one in so many of a producer's messages large enough to stay in the files of a node's log.
	LargeEvery int
	// Pause is the delay between a client's calls.
	Pause time.Duration
	// Visibility is the visibility timeout of receives, in seconds. It is short, so that deliveries expire.
	Visibility int32
	// Timeout is the clients' timeout.
	Timeout time.Duration
	// SDK makes the clients use the AWS SDK for Go.
	SDK bool
}

// Running is a load in progress.
type Running struct {
	load    Load
	cluster *Cluster
	history *History
	stop    context.CancelFunc
	done    sync.WaitGroup

	mu     sync.Mutex
	errors []error
}

// Begin creates the queues and starts the clients.
func (l Load) Begin(ctx context.Context, cluster *Cluster, history *History) (*Running, error) {
	setup := NewClient(0, cluster.Nodes, 0, history)
	defer setup.Close()
	for _, queue := range slices.Concat(l.messageQueues(), l.MetadataQueues) {
		if err := setup.createQueue(ctx, queue, l.DeadLetters[queue]); err != nil {
			return nil, err
		}
	}
	for _, topic := range l.Topics {
		if err := setup.createTopic(ctx, topic); err != nil {
			return nil, err
		}
	}

	ctx, stop := context.WithCancel(ctx)
	r := &Running{load: l, cluster: cluster, history: history, stop: stop}
	for i := range l.Producers {
		r.start(1+i, func(c *Client) error { return r.produce(ctx, c) })
	}
	for i := range l.Consumers {
		r.start(1+l.Producers+i, func(c *Client) error { return r.consume(ctx, c) })
	}
	for i := range l.MetadataClients {
		r.start(1+l.Producers+l.Consumers+i, func(c *Client) error { return r.administer(ctx, c) })
	}
	for i, topic := range l.Topics {
		r.start(l.clients()-i, func(c *Client) error { return r.publish(ctx, c, topic) })
	}
	if l.Bursts.Clients > 0 {
		r.done.Go(func() { r.report("bursts", r.burst(ctx, 1+l.Producers+l.Consumers+l.MetadataClients)) })
	}

	return r, nil
}

// createQueue creates a standard or FIFO queue, depending on its name, with a redrive policy unless deadLetters is empty.
func (c *Client) createQueue(ctx context.Context, name, deadLetters string) error {
	req := &wire.CreateQueueRequest{QueueName: name}
	if wire.IsFIFO(name) {
		req.Attributes = wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}
	}
	if deadLetters != "" {
		target := wire.QueueARN(region, wire.DefaultAccount, deadLetters)
		req.Attributes = append(req.Attributes, wire.Pair{Name: wire.AttrRedrivePolicy,
			Value: fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":%d}`, target, maxReceives)})
	}
	_, err := c.Call(ctx, req)
	return err
}

// clients returns the number of clients, whose IDs start at 1.
func (l Load) clients() int {
	return l.Producers + l.Consumers + l.MetadataClients + l.Bursts.Clients + len(l.Topics)
}

// messageQueues returns the queues that get messages.
func (l Load) messageQueues() []string {
	if l.Bursts.Clients == 0 {
		return l.Queues
	}
	return append(slices.Clip(l.Queues), l.Bursts.Queue)
}

// End stops the clients and returns their errors other than unavailability.
func (r *Running) End() error {
	r.stop()
	r.done.Wait()
	return errors.Join(r.errors...)
}

func (r *Running) start(id int, work func(*Client) error) {
	r.done.Go(func() {
		c := r.newClient(id)
		defer c.Close()
		r.report(fmt.Sprint("client ", id), work(c))
	})
}

func (r *Running) newClient(id int) *Client {
	c := NewClient(id, r.cluster.Nodes, id, r.history)
	c.Timeout = r.load.Timeout
	if r.load.SDK {
		c.UseSDK()
	}
	return c
}

// report records why a part of the load ended, unless End stopped it.
func (r *Running) report(part string, err error) {
	if err != nil && !errors.Is(err, context.Canceled) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.errors = append(r.errors, fmt.Errorf("%s: %w", part, err))
	}
}

// queue is the queue that a client uses; all queues have producers and consumers.
func (r *Running) queue(c *Client) wire.QueueRef { return ref(r.load.Queues[c.id%len(r.load.Queues)]) }

// ref addresses a queue. A bare name is as good as a URL.
func ref(queue string) wire.QueueRef { return wire.QueueRef{QueueURL: queue, Name: queue} }

func (r *Running) produce(ctx context.Context, c *Client) error {
	for i := 0; ; i++ {
		message := wire.NewMessage{MessageBody: fmt.Sprintf("message %d of client %d", i, c.id)}
		if every := r.load.LargeEvery; every > 0 && i%every == 0 {
			message.MessageBody = strings.Repeat(message.MessageBody, 1+largeBytes/len(message.MessageBody))
		}
		if wire.IsFIFO(r.queue(c).Name) {
			message.MessageGroupID = fmt.Sprintf("client-%d-%d", c.id, i%groupsOfProducer)
			message.MessageDeduplicationID = fmt.Sprintf("client-%d-%d", c.id, i)
		}
		if _, err := c.Call(ctx, &wire.SendMessageRequest{QueueRef: r.queue(c), NewMessage: message}); err != nil {
			return err
		}
		if err := sleep(ctx, r.load.Pause); err != nil {
			return err
		}
	}
}

// consume receives messages and deletes most of them. Of every twenty deliveries, or four with a dead-letter queue, one expires and is
// deleted much later with its stale handle, one is released at once, and one is extended before its deletion.
func (r *Running) consume(ctx context.Context, c *Client) error {
	random := rand.New(rand.NewPCG(uint64(c.id), 0))
	choices := 20
	if r.load.DeadLetters[r.queue(c).Name] != "" {
		choices = 4
	}

	var kept []string // handles that will be stale
	for {
		received, err := c.Call(ctx, receive(r.queue(c).Name, 1+random.Int32N(10), r.load.Visibility))
		if err != nil {
			return err
		}

		for _, m := range received.(*wire.ReceiveMessageResponse).Messages {
			choice := random.IntN(choices)
			switch choice {
			case 0:
				kept = append(kept, m.ReceiptHandle)
				continue
			case 1:
				err = r.change(ctx, c, m.ReceiptHandle, 0)
			case 2:
				err = r.change(ctx, c, m.ReceiptHandle, 2*r.load.Visibility)
			}
			if choice != 1 && err == nil {
				err = r.delete(ctx, c, m.ReceiptHandle)
			}
			if err != nil {
				return err
			}
		}

		if len(kept) > 10 {
			if err := r.delete(ctx, c, kept[0]); err != nil {
				return err
			}
			kept = kept[1:]
		}
		if err := sleep(ctx, r.load.Pause); err != nil {
			return err
		}
	}
}

const (
	// clientsPerMetadataQueue is one client that writes tags and four that read them.
	clientsPerMetadataQueue = 5
	// metadataTimeout is short because a deposed leader serves reads for less than a second, and the queue must be tagged within that time.
	metadataTimeout = 200 * time.Millisecond
	// tagsKept is the number of rounds for which a tag is kept.
	tagsKept = 10
)

// administer tags its queue, reads the tags and attributes, and removes old tags. Metadata queues have separate writers and readers.
// Clients rotate over all nodes, including unresponsive ones, to check that a deposed leader serves no stale reads.
func (r *Running) administer(ctx context.Context, c *Client) error {
	queue := r.queue(c)
	writes, reads := true, true
	if n := len(r.load.MetadataQueues); n > 0 {
		queue = ref(r.load.MetadataQueues[c.id%n])
		writes = c.id/n%clientsPerMetadataQueue == 0
		reads = !writes
		c.Timeout = metadataTimeout
	}

	key := func(i int) string { return fmt.Sprintf("client-%d-%d", c.id, i) } // unique, because the previous write's outcome may be unknown
	for i := 0; ; i++ {
		var round []wire.Request
		if writes {
			round = append(round, &wire.TagQueueRequest{QueueRef: queue, Tags: wire.Pairs{{Name: key(i), Value: fmt.Sprint(i)}}})
		}
		if reads {
			round = append(round, &wire.ListQueueTagsRequest{QueueRef: queue}, &wire.GetQueueAttributesRequest{
				QueueRef: queue, AttributeNames: wire.Names{"All"},
			})
		}
		if writes && i >= tagsKept {
			round = append(round, &wire.UntagQueueRequest{QueueRef: queue, TagKeys: wire.Names{key(i - tagsKept)}})
		}

		for _, req := range round {
			if _, err := c.Call(ctx, req); err != nil {
				return err
			}
			c.next = (c.next + 1) % len(c.nodes)
			if err := sleep(ctx, r.load.Pause); err != nil {
				return err
			}
		}
	}
}

// delete deletes a message. A FIFO queue rejects the request if the delivery has expired.
func (r *Running) delete(ctx context.Context, c *Client, handle string) error {
	_, err := c.Call(ctx, &wire.DeleteMessageRequest{QueueRef: r.queue(c), ReceiptHandle: handle})
	if errors.Is(err, ErrRejected) && wire.IsFIFO(r.queue(c).Name) {
		return nil
	}
	return err
}

// change changes a delivery's visibility timeout. The request is rejected if the delivery has expired, whether or not another consumer now
// holds the message.
func (r *Running) change(ctx context.Context, c *Client, handle string, seconds int32) error {
	_, err := c.Call(ctx, &wire.ChangeMessageVisibilityRequest{QueueRef: r.queue(c), ReceiptHandle: handle,
		VisibilityTimeout: wire.Int(seconds)})
	if errors.Is(err, ErrRejected) {
		return nil
	}
	return err
}

package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"

	"sqsd/jepsen/internal/traffic"
)

const (
	interval          = 250 * time.Millisecond // between the calls of one client
	aftermath         = 3 * time.Second        // the load outlasts the command, whose effects may come late
	callTimeout       = time.Minute            // the SDK has none, and would wait for a machine that has lost its power
	probeTimeout      = 2 * time.Second
	waitSeconds       = 1
	visibilitySeconds = 10
	lostAfter         = 3 * visibilitySeconds * time.Second
)

// shardLoad is the clients of one shard. A producer and a consumer behave like an application. Probers measure availability.
type shardLoad struct {
	queue   queue
	probers []queue // the same queue through each endpoint
	result  *result
}

// loadDuring runs a command under load, and reports what the clients saw.
func loadDuring(ctx context.Context, c *cluster, args []string) error {
	queues, err := c.createQueues(ctx, "load", visibilitySeconds)
	if err != nil {
		return err
	}

	start := time.Now()
	running, stop := context.WithCancel(ctx)
	defer stop()
	var clients sync.WaitGroup
	var results []*result

	for _, q := range queues {
		l := shardLoad{queue: q, result: &result{available: start}}
		for _, host := range c.hosts {
			l.probers = append(l.probers, queue{c.newClient([]string{host}, 0), q.url})
		}
		results = append(results, l.result)
		clients.Go(func() { l.run(running) })
	}

	command := exec.Command(args[0], args[1:]...)
	command.Stdin = os.Stdin
	command.Stdout = os.Stdout
	command.Stderr = os.Stderr
	if err = command.Run(); err != nil {
		err = fmt.Errorf("%s: %w", args[0], err)
	}
	log.Printf("the command ran for %.0f s, from %s", time.Since(start).Seconds(), start.Format(time.TimeOnly))

	time.Sleep(aftermath)
	stop()
	clients.Wait()
	return errors.Join(err, report(results, *maxErrors, *maxOutage))
}

// run runs the clients until ctx ends, and then waits for the missing messages.
func (l shardLoad) run(ctx context.Context) {
	var calls sync.WaitGroup
	calls.Go(func() { repeat(ctx, l.produce) })
	calls.Go(func() { repeat(ctx, l.consume) })

	probes := 0
	repeat(ctx, func() {
		probes++
		prober := l.probers[probes%len(l.probers)]
		calls.Go(func() { l.probe(prober) })
	})

	l.result.recordAvailable(time.Now()) // ends an outage that is still in progress
	calls.Wait()
	for deadline := time.Now().Add(lostAfter); l.result.Audit().Stranded > 0 && time.Now().Before(deadline); {
		l.consume()
	}
}

func repeat(ctx context.Context, call func()) {
	for ticks := time.Tick(interval); ctx.Err() == nil; <-ticks {
		call()
	}
}

func (l shardLoad) send(q queue, timeout time.Duration, options ...func(*sqs.Options)) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	body, record := l.result.NewMessage(0)
	_, err := q.client.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: q.url, MessageBody: &body}, options...)
	return record(err)
}

func (l shardLoad) produce() {
	if err := l.send(l.queue, callTimeout); err != nil {
		l.result.recordError(err)
	}
}

func (l shardLoad) consume() {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	bodies, err := traffic.Consume(ctx, l.queue.client, l.queue.url, waitSeconds)
	l.result.Receive(bodies...)
	if err != nil {
		l.result.recordError(err)
	}
}

// probe makes one attempt to send. Probes take the endpoints in turn, and neither retry nor wait for each other, so neither the SDK's
// backoff nor a single node that is down counts as an outage of the shard.
func (l shardLoad) probe(prober queue) {
	if l.send(prober, probeTimeout, func(o *sqs.Options) { o.Retryer = aws.NopRetryer{} }) == nil {
		l.result.recordAvailable(time.Now())
	}
}

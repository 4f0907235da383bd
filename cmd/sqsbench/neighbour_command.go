package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/cmd/sqsbench/internal/client"
	"sqsd/cmd/sqsbench/internal/load"
)

// neighbours measures how bulk work on one queue affects send latency on another queue in its shard.
type neighbours struct {
	cfg      load.Config // of the sends
	shards   int
	messages int64
	groups   int
	queues   int // so far
}

// backlog is a dead-letter queue with many messages, and its related queues, by URL.
type backlog struct {
	failed        string
	queue         string // the dead-letter queue's source
	far           string // a queue in another shard
	beside        string // name of the queue that gets the sends
	filled        time.Time
	latencyBefore string
}

// largeWork is a bulk operation on a whole backlog. begin returns a function that stops it, unless it ends by itself.
type largeWork struct {
	name   string
	begin  func(c *client.Client, b *backlog) (end func() error, err error)
	after  time.Duration // how long after the last send to the backlog it begins; a minute is the shortest retention
	isLast bool          // it leaves no messages for others
}

var largeWorks = []largeWork{
	{"redrive within the shard", redrive(func(b *backlog) string { return b.queue }), time.Minute, false},
	{"redrive to another shard", redrive(func(b *backlog) string { return b.far }), time.Minute, false},
	// The IDs expire by themselves five minutes after their sends. The measurement covers those of the last sends.
	{"deduplication ids expire", func(*client.Client, *backlog) (func() error, error) { return nil, nil }, 290 * time.Second, false},
	{"shorter retention", func(c *client.Client, b *backlog) (func() error, error) {
		return nil, setAttribute(c, b.failed, "MessageRetentionPeriod", "60")
	}, time.Minute, true},
	{"purge", func(c *client.Client, b *backlog) (func() error, error) {
		return nil, c.Do("PurgeQueue", map[string]any{"QueueUrl": b.failed}, nil)
	}, time.Minute, true},
	{"deletion", func(c *client.Client, b *backlog) (func() error, error) { return nil, c.DeleteQueue(b.failed) }, time.Minute, true},
}

func redrive(to func(*backlog) string) func(*client.Client, *backlog) (func() error, error) {
	return func(c *client.Client, b *backlog) (end func() error, err error) {
		source, err := arnOf(c, b.failed)
		if err != nil {
			return nil, err
		}
		target, err := arnOf(c, to(b))
		if err != nil {
			return nil, err
		}

		var task struct{ TaskHandle string }
		err = c.Do("StartMessageMoveTask", map[string]any{"SourceArn": source, "DestinationArn": target}, &task)
		return func() error { return c.Do("CancelMessageMoveTask", map[string]any{"TaskHandle": task.TaskHandle}, nil) }, err
	}
}

func neighbourCommand(ctx context.Context, args []string) error {
	n := neighbours{cfg: load.Default()}
	flags := flag.NewFlagSet("sqsbench neighbour", flag.ContinueOnError)
	endpoint := flags.String("endpoint", "http://127.0.0.1:9324", "server `URL`")
	only := flags.String("only", "", "measure only operations with this `text`: redrive, deduplication, retention, purge, deletion")
	flags.IntVar(&n.shards, "shards", 8, "the server's shard count, at least 2")
	flags.Int64Var(&n.messages, "messages", 50_000, "number of messages in the backlog")
	flags.IntVar(&n.groups, "message-groups", 20, "number of message groups in the backlog")
	flags.IntVar(&n.cfg.Body, "body", 1024, "message body size in `bytes`")
	flags.DurationVar(&n.cfg.Duration, "duration", 20*time.Second, "length of each measurement, before and during the operation")
	flags.Float64Var(&n.cfg.Rate, "rate", 25, "sends per second for each of 4 clients")
	if err := parse(flags, args); err != nil {
		return err
	}

	if n.shards < 2 {
		return fmt.Errorf("-shards is %d, want at least 2", n.shards)
	}
	var err error
	if n.cfg.Endpoints, err = client.ParseEndpoints(*endpoint); err != nil {
		return err
	}
	if n.cfg.Signer, err = client.SignerFromEnv(); err != nil {
		return err
	}

	works := slices.DeleteFunc(slices.Clone(largeWorks), func(w largeWork) bool { return !strings.Contains(w.name, *only) })
	if len(works) == 0 {
		return fmt.Errorf("-only %q matches no operation; see sqsbench neighbour -h", *only)
	}

	fmt.Printf("| %d messages, %d groups | send p99, max ms: before | during | messages/s |\n|---|---|---|---|\n", n.messages, n.groups)
	c := client.New(n.cfg.Endpoints[0], n.cfg.Signer, time.Minute)
	defer c.Close()

	var b *backlog
	for _, work := range works {
		if b == nil {
			if b, err = n.fill(ctx, c); err != nil {
				return fmt.Errorf("fill a queue: %w", err)
			}
		}
		if err := n.measure(ctx, c, work, b); err != nil {
			return fmt.Errorf("%s: %w", work.name, err)
		}
		if work.isLast {
			b = nil
		}
	}
	return nil
}

// fill builds a backlog, and measures sends to the neighbouring queue.
func (n *neighbours) fill(ctx context.Context, c *client.Client) (*backlog, error) {
	b := &backlog{beside: n.name("beside", "", true)}
	name := n.name("failed", ".fifo", true)
	for _, q := range []struct {
		url  *string
		name string
	}{{&b.failed, name}, {&b.queue, n.name("jobs", ".fifo", true)}, {&b.far, n.name("far", ".fifo", false)}} {
		var err error
		if *q.url, err = c.CreateQueue(q.name); err != nil {
			return nil, err
		}
	}

	arn, err := arnOf(c, b.failed)
	if err != nil {
		return nil, err
	}
	policy := fmt.Sprintf(`{"deadLetterTargetArn":%q,"maxReceiveCount":1}`, arn)
	if err = setAttribute(c, b.queue, "RedrivePolicy", policy); err != nil {
		return nil, err
	}

	fill := n.cfg
	fill.Mode = "send"
	fill.Queue = name
	fill.MessageGroups = n.groups
	fill.Clients = 64
	fill.Rate = 0
	fill.Batch = 10
	fill.Count = n.messages
	fill.Duration = 0
	if _, err = load.Run(ctx, fill); err != nil {
		return nil, err
	}

	b.filled = time.Now()
	alone, err := load.Run(ctx, n.sends(b))
	b.latencyBefore = latency(&alone)
	return b, err
}

func (n *neighbours) sends(b *backlog) load.Config {
	sends := n.cfg
	sends.Mode = "send"
	sends.Queue = b.beside
	sends.Clients = 4
	return sends
}

// measure prints a line about one kind of work. The work starts while sends are running.
func (n *neighbours) measure(ctx context.Context, c *client.Client, work largeWork, b *backlog) error {
	before, err := c.Backlog(b.failed)
	if err != nil {
		return err
	}

	c.Close() // servers close connections that idle for minutes; the next call reconnects
	time.Sleep(time.Until(b.filled.Add(work.after)))

	var end func() error
	begun := make(chan error)
	go func() {
		var err error
		time.Sleep(n.cfg.Duration / 10)
		end, err = work.begin(c, b)
		begun <- err
	}()

	sends := n.sends(b)
	sends.Warmup = 0
	meanwhile, err := load.Run(ctx, sends)
	if err = errors.Join(err, <-begun); err != nil {
		return err
	}

	left, err := c.Backlog(b.failed)
	if err != nil {
		return err
	}
	speed := float64(before-left) / (n.cfg.Duration * 9 / 10).Seconds()
	fmt.Printf("| %s | %s | %s | %.0f |\n", work.name, b.latencyBefore, latency(&meanwhile), speed)

	if end != nil {
		return end()
	}
	return nil
}

// name returns the name of a new queue, in shard 0 or in another one.
func (n *neighbours) name(begin, end string, inFirst bool) string {
	for {
		n.queues++
		name := fmt.Sprintf("%s-%d%s", begin, n.queues, end)
		if (client.ShardOf(name, n.shards) == 0) == inFirst {
			return name
		}
	}
}

func latency(r *load.Report) string {
	l := r.Latencies["send"]
	return fmt.Sprintf("%.1f, %.1f", float64(l.P99)/1000, float64(l.Max)/1000)
}

func setAttribute(c *client.Client, url, name, value string) error {
	return c.Do("SetQueueAttributes", map[string]any{"QueueUrl": url, "Attributes": map[string]string{name: value}}, nil)
}

func arnOf(c *client.Client, url string) (string, error) { return c.Attribute(url, "QueueArn") }

package suite

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"
	"golang.org/x/sync/errgroup"

	"sqsd/cmd/sqsbench/internal/client"
	"sqsd/cmd/sqsbench/internal/load"
	"sqsd/cmd/sqsbench/internal/volume"
	"sqsd/wire"
)

// backlog describes the messages that a row starts with. The zero value means none.
type backlog struct {
	name        string // a FIFO queue's ends in .fifo
	groups      int
	redelivered bool
}

func (b backlog) queue() string { return queueIn(0, b.name) }

// queueIn returns a queue name that ends with suffix and belongs to a shard.
func queueIn(shard int, suffix string) string {
	for i := 0; ; i++ {
		if name := fmt.Sprint(i, "-", suffix); client.ShardOf(name, defaultShards) == shard {
			return name
		}
	}
}

// disksWith returns disks that hold a backlog: those that an earlier run has kept, or new ones.
func (r *volumeRun) disksWith(ctx context.Context, cleanup *volume.Cleanup, b backlog) (d disks, err error) {
	if b == (backlog{}) {
		return d, nil
	}
	if r.Keep == "" {
		return r.fillDisks(ctx, cleanup, b, "")
	}

	dir := filepath.Join(r.Keep, fmt.Sprintf("%s-%d-%d", b.name, r.Backlog, r.BacklogBody))
	peersFile := filepath.Join(dir, "peers") // written last, so that an interrupted fill starts again
	if _, err := os.Stat(peersFile); errors.Is(err, fs.ErrNotExist) {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return d, err
		}
		filled, err := r.fillDisks(ctx, cleanup, b, dir)
		if err != nil {
			return d, err
		}
		if err := os.WriteFile(peersFile, []byte(strings.Join(filled.peers, " ")), 0o644); err != nil {
			return d, err
		}
	}

	peers, err := os.ReadFile(peersFile)
	if err != nil {
		return d, err
	}
	d.peers = strings.Fields(string(peers))

	var preloads errgroup.Group
	for i := range volumeNodes {
		image, err := os.Open(imagePath(dir, i))
		if err != nil {
			return d, errors.Join(err, preloads.Wait())
		}
		cleanup.Defer(image.Close)
		d.images = append(d.images, image)
		preloads.Go(func() error { return volume.Preload(image) })
	}
	return d, preloads.Wait()
}

// fillDisks writes a backlog to new disks. It uses the base binary if there is one, because that cannot open newer data.
func (r *volumeRun) fillDisks(ctx context.Context, cleanup *volume.Cleanup, b backlog, dir string) (d disks, err error) {
	if d, err = r.blankDisks(cleanup, dir); err != nil {
		return d, err
	}

	c, err := r.startCluster(b.name, side{name: "fill", program: r.Base}, d)
	defer func() { err = errors.Join(err, c.Close()) }()
	if err != nil {
		return d, err
	}

	if err := c.await(ctx); err != nil {
		return d, err
	}
	if err := r.sendBacklog(ctx, c, b); err != nil {
		return d, err
	}

	c.rest(ctx)
	var stops errgroup.Group
	for i, p := range c.processes {
		stops.Go(func() error {
			_, err := p.Stop(syscall.SIGTERM)
			return errors.Join(err, c.volumes[i].Trim())
		})
	}

	d.peers = c.peers
	err = stops.Wait()
	r.Progress(fmt.Sprintf("filled %s in %.0f s", b.name, time.Since(c.started).Seconds()))
	return d, err
}

const (
	fillClients = 48
	maxBatch    = 10
	// maxRedelivered is below a queue's limit on messages in flight.
	maxRedelivered = 110_000
)

func (r *volumeRun) sendBacklog(ctx context.Context, c *volumeCluster, b backlog) error {
	cfg := workload(load.Default(), "send", fillClients, maxBatch)
	cfg.Endpoints = c.endpoints[:1] // node 1 leads the shard
	cfg.Queue = b.queue()
	cfg.Body = r.BacklogBody
	cfg.Duration = 0
	cfg.MessageGroups = b.groups
	cfg.RandomGroups = b.groups > 0
	if b.redelivered {
		cfg.Body = max(cfg.Body, int(r.Backlog/maxRedelivered))
	}
	cfg.Count = r.Backlog / int64(cfg.Body)

	r.Progress(fmt.Sprintf("filling %s with %s messages of %s bytes", b.name,
		humanize.Comma(int64(cfg.Count)), humanize.Comma(int64(cfg.Body))))
	for cfg.Count > 0 { // an overloaded cluster rejects some sends
		report, err := load.Run(ctx, cfg)
		if err != nil {
			return err
		}
		if report.Messages == 0 {
			return fmt.Errorf("every send failed: %v", report.Errors)
		}
		cfg.Count -= report.Messages
	}

	if b.redelivered {
		return scatter(ctx, c, cfg.Queue)
	}
	return nil
}

// scatter receives all messages of a queue, and then releases them in random order.
func scatter(ctx context.Context, c *volumeCluster, queue string) error {
	const clients = 8
	var held [clients][]client.Delivery
	inParallel := func(work func(conn *client.Client, held *[]client.Delivery) error) error {
		var group errgroup.Group
		for i := range held {
			conn := c.connect(0, time.Minute)
			defer conn.Close()
			group.Go(func() error { return work(conn, &held[i]) })
		}
		return group.Wait()
	}

	if err := inParallel(func(conn *client.Client, held *[]client.Delivery) error {
		for ctx.Err() == nil {
			got, err := conn.Receive(queue, maxBatch, time.Second, time.Hour)
			if len(got) == 0 {
				return err
			}
			*held = append(*held, got...)
		}
		return ctx.Err()
	}); err != nil {
		return err
	}

	return inParallel(func(conn *client.Client, held *[]client.Delivery) error {
		for batch := range slices.Chunk(rand.Perm(len(*held)), maxBatch) {
			var entries []map[string]any
			for _, i := range batch {
				entries = append(entries, map[string]any{"Id": fmt.Sprint(i), "ReceiptHandle": (*held)[i].ReceiptHandle, "VisibilityTimeout": 0})
			}

			var response struct{ Failed []struct{ Code string } }
			err := conn.Do("ChangeMessageVisibilityBatch", map[string]any{"QueueUrl": queue, "Entries": entries}, &response)
			if len(response.Failed) > 0 {
				return fmt.Errorf("release a message: %s", response.Failed[0].Code)
			}

			// Messages that return between two receives would be redelivered in send order.
			_, receiveErr := conn.Receive(queue, 1, 0, time.Second)
			if err := errors.Join(err, receiveErr, ctx.Err()); err != nil {
				return err
			}
		}
		return nil
	})
}

// awaitEmpty waits for each queue in turn to have no visible or in-flight message. It reports false if ctx ends first.
func (c *volumeCluster) awaitEmpty(ctx context.Context, queues ...string) bool {
	conn := c.connect(0, time.Minute)
	defer conn.Close()
	for len(queues) > 0 {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(time.Second):
		}

		var response struct{ Attributes map[string]string }
		err := conn.Do("GetQueueAttributes", map[string]any{"QueueUrl": queues[0], "AttributeNames": []string{"All"}}, &response)
		if err == nil && response.Attributes[wire.AttrMessages] == "0" && response.Attributes[wire.AttrMessagesNotVisible] == "0" {
			queues = queues[1:]
		}
	}
	return true
}

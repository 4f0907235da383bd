//go:build linux

package main

import (
	"context"
	"time"

	"sqsd/jepsen/internal/testbed"
	"sqsd/wire"
)

// emptyNodeBytes is what a node may use without any messages: its ballast file and its log (docs/reference/memory.md).
const emptyNodeBytes = 700e6

// purge measures the disk usage of the fullest node after a purge, without any further request.
func purge(ctx context.Context, b *bench) error {
	c, err := b.cluster(ctx)
	if err != nil {
		return err
	}

	before := c.diskUsage()
	if err := c.Call(ctx, &wire.PurgeQueueRequest{QueueRef: wire.QueueRef{QueueURL: c.backlog}}); err != nil {
		return err
	}

	start := time.Now()
	goal := min(emptyNodeBytes, before-0.9*float64(b.size))
	for c.diskUsage() > goal && time.Since(start) <= time.Minute {
		testbed.Sleep(ctx, time.Second)
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}

	b.record("purge: time until the space is free", "%.0f s", time.Since(start).Seconds(), atMost(60))
	b.record("purge: disk usage of a node before", "%.0f MB", before/1e6, noTarget)
	b.record("purge: disk usage of a node after", "%.0f MB", c.diskUsage()/1e6, atMost(emptyNodeBytes/1e6))
	return b.release()
}

// diskUsage returns the allocated bytes of the fullest data directory.
func (c *cluster) diskUsage() (most float64) {
	for _, n := range c.Nodes {
		_, sum, _ := c.DiskUsage(n)
		most = max(most, sum)
	}
	return most
}

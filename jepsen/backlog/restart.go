//go:build linux

package main

import (
	"context"
	"errors"
	"log"
	"slices"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"

	"sqsd/jepsen/internal/testbed"
	"sqsd/jepsen/internal/traffic"
)

// The load is constant, so that a node misses the same behind every backlog.
const (
	busyClients  = 8
	busyBytes    = 32_000
	busyInterval = 50 * time.Millisecond
	busyRate     = busyClients * busyBytes * int64(time.Second/busyInterval) // bytes per second

	probeBytes    = 100
	probeInterval = 200 * time.Millisecond
)

// rollingRestart restarts each node as soon as the previous one is ready. It loads the backlog's shard and probes the others.
func rollingRestart(ctx context.Context, b *bench) error {
	c, err := b.cluster(ctx)
	if err != nil {
		return err
	}
	queues, err := c.createQueues(ctx, "restart", loadVisibility)
	if err != nil {
		return err
	}

	busy := c.startLoad(ctx, queues[0], busyClients, busyBytes, busyInterval)
	loads := []*traffic.Load{busy}
	for _, queue := range queues[1:] {
		loads = append(loads, c.startLoad(ctx, queue, 1, probeBytes, probeInterval))
	}

	var meanSeconds, meanMissed float64
	var amplification []float64
	for _, n := range c.Nodes {
		if err := c.StopNode(n, syscall.SIGTERM); err != nil {
			return err
		}
		before := busy.Sent()
		testbed.Sleep(ctx, *downtime)

		seconds, err1 := timed(func() error { return c.StartNodes(ctx, n) })
		written, err2 := n.BytesWritten()
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		if written == 0 {
			return errors.New("the kernel counted no writes: set TMPDIR to a directory on a disk")
		}

		missed := float64(busy.Sent()-before) * busyBytes
		log.Printf("node %d missed %.0f MB, wrote %d MB and was ready in %.1f s", n.ID, missed/1e6, written/1e6, seconds)
		meanSeconds += seconds / nodes
		meanMissed += missed / nodes
		amplification = append(amplification, float64(written)/missed)
	}

	testbed.Sleep(ctx, min(*downtime, 5*time.Second)) // leadership returns to the last node
	var lost, outage float64
	for _, l := range loads {
		lost += float64(l.Finish().Stranded)
		for _, client := range l.Clients {
			outage = max(outage, client.Slowest.Seconds())
		}
	}

	const startRow = "rolling restart: start and catch-up, mean"
	b.record("rolling restart: longest unavailability of a shard", "%.2f s", outage, atMost(2))
	b.record("rolling restart: messages lost", "%.0f", lost, atMost(0))
	b.record("rolling restart: missed by a node, mean", "%.0f MB", meanMissed/1e6, noTarget)
	b.record("rolling restart: bytes written per byte missed, maximum", "%.1f", slices.Max(amplification), atMost(4))
	// A node that reports ready before it has caught up would flatter the other figures.
	b.record("rolling restart: bytes written per byte missed, minimum", "%.1f", slices.Min(amplification), atLeast(0.8))
	b.record(startRow, "%.1f s", meanSeconds, noTarget)
	if base, measured := b.table.values(startRow)[b.table.sizes[0]]; measured {
		b.record("rolling restart: that time relative to "+humanize.Bytes(uint64(b.table.sizes[0])), "%.2f", meanSeconds/base, atMost(1.5))
	}
	return c.recordMemory(b)
}

//go:build linux

package main

import (
	"context"
	"errors"

	"sqsd/jepsen/internal/testbed"
)

const saturatingClients = 16

// clientRate compares the rate of clients in the backlog's shard during maintenance with their rate on three healthy nodes.
func clientRate(ctx context.Context, b *bench) error {
	c, err := b.cluster(ctx)
	if err != nil {
		return err
	}
	queues, err := c.createQueues(ctx, "clients", loadVisibility)
	if err != nil {
		return err
	}

	l := c.startLoad(ctx, queues[0], saturatingClients, 1024, 0)
	during := func(step func(context.Context) error) (rate, seconds float64, err error) {
		before := l.Sent()
		seconds, err = timed(func() error { return step(ctx) })
		return float64(l.Sent()-before) / seconds, seconds, err
	}
	wait := func(ctx context.Context) error {
		testbed.Sleep(ctx, *downtime/3)
		return ctx.Err()
	}

	before, _, err := during(wait)
	if err := errors.Join(err, c.stop()); err != nil {
		return err
	}

	testbed.Sleep(ctx, *downtime)
	catchUpRate, catchUpTime, err := during(c.catchUp)
	if err := errors.Join(err, c.stop(), c.erase()); err != nil {
		return err
	}

	replaceRate, replaceTime, err := during(c.replace)
	if err != nil {
		return err
	}
	if err := c.removeReplaced(); err != nil {
		return err
	}

	after, _, err := during(wait)
	if err != nil {
		return err
	}

	lost := l.Finish().Stranded
	usual := (before + after) / 2

	b.record("saturated: client rate before and after", "%.0f/s", usual, noTarget)
	b.record("saturated: catch-up", "%.1f s", catchUpTime, noTarget)
	b.record("saturated: relative client rate during the catch-up", "%.2f", catchUpRate/usual, atLeast(0.7))
	b.record("saturated: replacement", "%.1f s", replaceTime, noTarget)
	b.record("saturated: relative client rate during the replacement", "%.2f", replaceRate/usual, atLeast(0.7))
	b.record("saturated: messages lost", "%.0f", float64(lost), atMost(0))
	return c.recordMemory(b)
}

//go:build linux

package main

import (
	"context"
	"errors"
	"syscall"
)

// system is a three-node cluster with a backlog, of which one node undergoes maintenance.
type system interface {
	// send adds to the backlog, also while the node is stopped.
	send(ctx context.Context, bytes int64) error
	// stop stops the node gracefully, and erase deletes its data.
	stop() error
	erase() error
	// catchUp starts the stopped node, and replace a successor of the erased one. They return when it has all messages.
	catchUp(context.Context) error
	replace(context.Context) error
}

const catchUpRow, replaceRow = "unthrottled: catch-up", "unthrottled: replacement"

func unthrottled(ctx context.Context, b *bench) error {
	c, err := b.cluster(ctx)
	if err != nil {
		return err
	}

	c.Settings = []string{"--move-rate", "1024GiB"}
	for _, n := range c.Nodes {
		if err := errors.Join(c.StopNode(n, syscall.SIGTERM), c.StartNodes(ctx, n)); err != nil {
			return err
		}
	}

	if err := timeMaintenance(ctx, b, c, ""); err != nil {
		return err
	}
	return errors.Join(c.removeReplaced(), c.recordMemory(b))
}

// timeMaintenance records the time to catch up on as many bytes as in the rolling restart, and the time to replace a node.
func timeMaintenance(ctx context.Context, b *bench, s system, rowSuffix string) error {
	if err := errors.Join(s.stop(), s.send(ctx, busyRate*int64(downtime.Seconds()))); err != nil {
		return err
	}
	seconds, err := timed(func() error { return s.catchUp(ctx) })
	if err != nil {
		return err
	}
	b.record(catchUpRow+rowSuffix, "%.1f s", seconds, noTarget)

	if err := errors.Join(s.stop(), s.erase()); err != nil {
		return err
	}
	if seconds, err = timed(func() error { return s.replace(ctx) }); err != nil {
		return err
	}
	b.record(replaceRow+rowSuffix, "%.1f s", seconds, noTarget)
	return nil
}

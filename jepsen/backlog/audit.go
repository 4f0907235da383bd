//go:build linux

package main

import (
	"context"

	"sqsd/jepsen/internal/traffic"
)

// audit receives the backlog. The messages stay in flight, so that purge still finds them on disk.
func audit(ctx context.Context, b *bench) error {
	c, err := b.cluster(ctx)
	if err != nil {
		return err
	}

	client := traffic.NewClient(c.backlog, bodyBytes, &c.ledger, c.addresses(0)...)
	client.Keep = true
	// One drain has a time limit, which a large backlog can exceed.
	for before := 0; c.ledger.Audit().Stranded != before; client.Drain() {
		before = c.ledger.Audit().Stranded
	}

	b.record("messages lost from the backlog", "%.0f", float64(c.ledger.Audit().Stranded), atMost(0))
	return nil
}

//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"
)

// bench is what the cases of one size share.
type bench struct {
	size     int64  // of the backlog, in bytes
	dir      string // it is kept after a failure, so a case deletes all but its logs
	programs string // the directory for binaries
	table    *table
	shared   *cluster // nil until a case needs it
}

func (b *bench) run(ctx context.Context, selected []scenario) (failures error) {
	for _, s := range selected {
		if ctx.Err() != nil {
			return errors.Join(failures, ctx.Err(), b.release())
		}

		log.Printf("%s: case %s", humanize.Bytes(uint64(b.size)), s.name)
		ctx, cancel := context.WithTimeout(ctx, *timeout)
		if err := s.run(ctx, b); err != nil {
			log.Print(err)
			// The cluster may lack a node now, so the next case gets a new one.
			failures = errors.Join(failures, fmt.Errorf("%s: %s: %w", humanize.Bytes(uint64(b.size)), s.name, err), b.release())
		}
		cancel()
	}
	return errors.Join(failures, b.release())
}

// cluster returns three running nodes that store the backlog. The first call starts and fills them.
func (b *bench) cluster(ctx context.Context) (*cluster, error) {
	if b.shared != nil {
		return b.shared, nil
	}

	dir, err := os.MkdirTemp(b.dir, "sqsd")
	if err != nil {
		return nil, err
	}
	b.shared = &cluster{}
	if err := b.shared.start(ctx, dir); err != nil {
		return nil, err
	}

	took, err := timed(func() error { return b.shared.send(ctx, b.size) })
	log.Printf("%s: filled in %.0f s", humanize.Bytes(uint64(b.size)), took)
	return b.shared, err
}

// release stops the shared cluster and deletes its data, to free disk space for other servers.
func (b *bench) release() error {
	if b.shared == nil {
		return nil
	}
	defer func() { b.shared = nil }()
	return b.shared.Close()
}

// record adds a figure for this size to the table. The format is that of its cells, such as "%.1f s".
func (b *bench) record(name, format string, value float64, want target) {
	log.Printf("%s: %s: %s", humanize.Bytes(uint64(b.size)), name, fmt.Sprintf(format, value))
	b.table.add(name, format, want, b.size, value)
}

// timed returns the seconds that a step takes.
func timed(step func() error) (float64, error) {
	start := time.Now()
	err := step()
	return time.Since(start).Seconds(), err
}

// share divides a number of steps among concurrent clients. A client stops at its first error.
func share(steps int64, clients int, step func(client int) error) error {
	var claimed atomic.Int64
	var all sync.WaitGroup
	failures := make([]error, clients)

	for i := range clients {
		all.Go(func() {
			for failures[i] == nil && claimed.Add(1) <= steps {
				failures[i] = step(i)
			}
		})
	}
	all.Wait()
	return cmp.Or(failures...)
}

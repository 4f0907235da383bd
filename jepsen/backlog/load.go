//go:build linux

package main

import (
	"context"
	"slices"
	"sync"
	"time"

	"sqsd/jepsen/internal/traffic"
)

// loadVisibility is shorter than the last receive of a drain, which therefore finds the messages of lost responses.
const loadVisibility = time.Second

// load is clients that send, receive and delete in one queue, and fail over between the nodes.
type load struct {
	ledger  traffic.Ledger
	clients []*traffic.Client
	slowest []time.Duration // the longest round of each client, with its retries
	cancel  context.CancelFunc
	done    sync.WaitGroup
}

// startLoad starts clients that begin a round at each interval. They do not start on the oldest node, which most cases stop.
func (c *cluster) startLoad(ctx context.Context, queue string, clients, size int, interval time.Duration) *load {
	l := &load{slowest: make([]time.Duration, clients)}
	ctx, l.cancel = context.WithCancel(ctx)
	for i := range clients {
		client := traffic.NewClient(queue, size, &l.ledger, c.addresses(1+i%(nodes-1))...)
		l.clients = append(l.clients, client)
		l.done.Go(func() {
			defer client.Close()
			for ctx.Err() == nil {
				start := time.Now()
				client.Round(ctx)
				l.slowest[i] = max(l.slowest[i], time.Since(start))
				time.Sleep(interval - time.Since(start))
			}
		})
	}
	return l
}

func (l *load) sent() float64 {
	sent, _ := l.ledger.Measured()
	return float64(sent)
}

// finish stops the clients and drains the queue. It returns the acknowledged messages that never arrived, and the longest round.
func (l *load) finish() (lost int, slowest time.Duration) {
	l.cancel()
	l.done.Wait()
	l.clients[0].Drain()
	return l.ledger.Audit().Stranded, slices.Max(l.slowest)
}

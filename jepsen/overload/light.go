//go:build linux

package main

import (
	"context"
	"slices"
	"sync"
	"time"

	"sqsd/jepsen/internal/traffic"
)

const (
	lightSize  = 100
	lightPause = 20 * time.Millisecond
)

// light is one client per node that uses a queue sparingly and times each request.
type light struct {
	ledger  traffic.Ledger
	clients []*traffic.Client
	cancel  context.CancelFunc
	done    sync.WaitGroup
}

func startLight(addresses []string, queue string) *light {
	ctx, cancel := context.WithCancel(context.Background())
	l := &light{cancel: cancel}
	for _, address := range addresses {
		c := traffic.NewClient(queue, lightSize, &l.ledger, address)
		c.Timed = true
		l.clients = append(l.clients, c)
		l.done.Go(func() {
			defer c.Close()
			for ; ctx.Err() == nil; time.Sleep(lightPause) {
				c.Round(ctx)
			}
		})
	}
	return l
}

func (l *light) stop() traffic.Counts {
	l.cancel()
	l.done.Wait()
	l.clients[0].Drain()
	return l.ledger.Audit()
}

// latencies returns the sorted latencies of the requests that overlap a period.
func (l *light) latencies(from, to time.Time) (all []time.Duration) {
	for _, c := range l.clients {
		for _, s := range c.Spans {
			if s.End.After(from) && s.Start.Before(to) {
				all = append(all, s.End.Sub(s.Start))
			}
		}
	}
	slices.Sort(all)
	return all
}

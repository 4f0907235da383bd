//go:build linux

package main

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	lightSize  = 100
	lightPause = 20 * time.Millisecond
)

// light is one client per node that uses a queue sparingly and times each request.
type light struct {
	ledger  ledger
	clients []*client
	cancel  context.CancelFunc
	done    sync.WaitGroup
}

func startLight(addresses []string, queue string) *light {
	ctx, cancel := context.WithCancel(context.Background())
	l := &light{cancel: cancel}
	for _, address := range addresses {
		c := newClient(address, queue, lightSize, &l.ledger)
		c.timed = true
		l.clients = append(l.clients, c)
		l.done.Go(func() {
			defer c.close()
			for ; ctx.Err() == nil; time.Sleep(lightPause) {
				c.round(ctx)
			}
		})
	}
	return l
}

func (l *light) stop() counts {
	l.cancel()
	l.done.Wait()
	l.clients[0].drain()
	return l.ledger.audit()
}

// latencies returns the sorted latencies of the requests that overlap a period.
func (l *light) latencies(from, to time.Time) (all []time.Duration) {
	for _, c := range l.clients {
		for _, s := range c.spans {
			if s.end.After(from) && s.start.Before(to) {
				all = append(all, s.end.Sub(s.start))
			}
		}
	}
	slices.Sort(all)
	return all
}

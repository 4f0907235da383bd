package daemon

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/task/goroutine"
)

// In each case a load balancer checks the node's health periodically while it is ready, and a few more times during its shutdown.
func TestShutdownWaitsForLoadBalancers(t *testing.T) {
	for _, c := range []struct {
		name        string
		every       time.Duration
		asks, after int           // health checks before and during the shutdown
		takes       time.Duration // how long the node must wait
		balancers   bool
	}{
		{"three refusals", time.Second, 10, 5, 3 * time.Second, true},
		{"a balancer that is gone", time.Second, 10, 0, 3*time.Second + late, false},
		{"questions of a person", time.Second, regular - 1, 0, 0, false},
		{"a balancer that takes too long", 10 * time.Second, 10, 5, noticeTimeout, true},
		{"nobody asks", time.Second, 0, 0, 0, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBalancers(bubble{start: time.Now()})
				for range c.asks {
					time.Sleep(c.every)
					b.record("10.0.0.1", true)
				}
				var asking sync.WaitGroup
				defer asking.Wait()
				asking.Go(func() {
					for range c.after {
						time.Sleep(c.every)
						b.record("10.0.0.1", false)
					}
				})
				ctx, cancel := context.WithTimeout(t.Context(), noticeTimeout)
				defer cancel()
				began := time.Now()
				balancers := b.await(ctx)
				if took := time.Since(began); took != c.takes || balancers != c.balancers {
					t.Errorf("after %v there are balancers: %v, want %v after %v", took, balancers, c.balancers, c.takes)
				}
			})
		})
	}
}

// bubble is the production runtime with a monotonic clock that starts inside a synctest bubble.
type bubble struct {
	goroutine.Runtime
	start time.Time
}

func (b bubble) Elapsed() time.Duration { return time.Since(b.start) }

package admin

import (
	"context"
	"sync"
	"time"
)

// Load balancers stop sending clients to a node when it has said two or three times in a row that it is not ready. So a node that
// is about to stop says so and serves on until each balancer has heard it often enough. Nobody configures who they are: they are
// those who keep asking.

const (
	// enough refusals in a row make a balancer turn away.
	enough = 3
	// regular is who has asked so many times within recent.
	regular = 4
	recent  = time.Minute
	// late is how much longer than usual a balancer may take for its next question before it counts as gone.
	late = time.Second
	// maxBalancers bounds the addresses that are remembered.
	maxBalancers = 100
)

// balancers are the addresses that ask whether the node is ready.
type balancers struct {
	mu      sync.Mutex
	all     map[string]*balancer
	refused chan struct{} // has a token after a refusal
}

type balancer struct {
	asked    [regular]time.Time // its latest questions, the newest at the end
	refusals int                // since it was last told that the node is ready
}

func newBalancers() *balancers {
	return &balancers{all: map[string]*balancer{}, refused: make(chan struct{}, 1)}
}

// answered notes what an address was told.
func (b *balancers) answered(address string, ready bool, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	one := b.all[address]
	if one == nil {
		if len(b.all) >= maxBalancers {
			b.forget(now)
		}
		if len(b.all) >= maxBalancers {
			return
		}
		one = &balancer{}
		b.all[address] = one
	}
	copy(one.asked[:], one.asked[1:])
	one.asked[regular-1] = now
	if ready {
		one.refusals = 0
		return
	}
	one.refusals++
	select {
	case b.refused <- struct{}{}:
	default:
	}
}

// forget drops the addresses that have not asked for long.
func (b *balancers) forget(now time.Time) {
	for address, one := range b.all {
		if now.Sub(one.asked[regular-1]) > recent {
			delete(b.all, address)
		}
	}
}

// gone is when a balancer that does not ask again counts as gone; zero if it has not asked regularly.
func (one *balancer) gone(now time.Time) time.Time {
	first, last := one.asked[0], one.asked[regular-1]
	if now.Sub(first) > recent {
		return time.Time{}
	}
	return last.Add(last.Sub(first) + late)
}

// await waits until all balancers have been refused often enough or have gone, or ctx ends. It says whether there are any.
func (b *balancers) await(ctx context.Context) bool {
	for {
		some, left := b.waiting(time.Now())
		if left <= 0 {
			return some
		}
		select {
		case <-b.refused:
		case <-time.After(left):
		case <-ctx.Done():
			return true
		}
	}
}

// waiting says whether there are balancers, and how long those that have not been refused often enough may still take to ask.
func (b *balancers) waiting(now time.Time) (some bool, left time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, one := range b.all {
		until := one.gone(now).Sub(now)
		some = some || until > 0
		if one.refusals < enough {
			left = max(left, until)
		}
	}
	return some, left
}

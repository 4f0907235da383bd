package admin

import (
	"context"
	"sync"
	"time"
)

// A load balancer stops routing to a node after two or three consecutive failed readiness checks. A stopping node therefore fails its
// checks and keeps serving until every balancer has seen enough failures. Balancers are not configured: any address that checks
// readiness regularly counts as one.

const (
	// enoughFailures is the number of consecutive failed checks after which a balancer stops routing to the node.
	enoughFailures = 3
	// An address is a balancer if it has made regular checks within the recent period.
	regular = 4
	recent  = time.Minute
	// late is how overdue a balancer's next check may be before the balancer counts as gone.
	late = time.Second
	// maxBalancers bounds the addresses that are remembered.
	maxBalancers = 100
)

// balancers tracks the addresses that check this node's readiness.
type balancers struct {
	mu     sync.Mutex
	all    map[string]*balancer
	failed chan struct{} // signaled after a failed check
}

type balancer struct {
	asked    [regular]time.Time // times of its latest checks, newest last
	failures int                // since its last successful check
}

func newBalancers() *balancers {
	return &balancers{all: map[string]*balancer{}, failed: make(chan struct{}, 1)}
}

// record notes the result of a readiness check from an address.
func (b *balancers) record(address string, ready bool, now time.Time) {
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
		one.failures = 0
		return
	}
	one.failures++
	select {
	case b.failed <- struct{}{}:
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

// await waits until every balancer has seen enough failures or is gone, or ctx ends. It reports whether there are any balancers.
func (b *balancers) await(ctx context.Context) bool {
	for {
		some, left := b.waiting(time.Now())
		if left <= 0 {
			return some
		}
		select {
		case <-b.failed:
		case <-time.After(left):
		case <-ctx.Done():
			return true
		}
	}
}

// waiting reports whether there are balancers, and how long to wait at most for the next check of any that has not seen enough failures.
func (b *balancers) waiting(now time.Time) (some bool, left time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, one := range b.all {
		until := one.gone(now).Sub(now)
		some = some || until > 0
		if one.failures < enoughFailures {
			left = max(left, until)
		}
	}
	return some, left
}

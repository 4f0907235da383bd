package daemon

import (
	"context"
	"sync"
	"time"

	"sqsd/node/task"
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
	rt     task.Runtime
	failed task.Signal // signaled after a failed check
}

type balancer struct {
	asked    [regular]time.Duration // monotonic times of its latest checks, newest last
	checks   int
	failures int // since its last successful check
}

func newBalancers(rt task.Runtime) *balancers {
	return &balancers{all: map[string]*balancer{}, rt: rt, failed: rt.NewSignal()}
}

// record notes the result of a readiness check from an address.
func (b *balancers) record(address string, ready bool) {
	now := b.rt.Elapsed()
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
	one.checks++
	if ready {
		one.failures = 0
		return
	}
	one.failures++
	b.failed.Notify()
}

// forget drops the addresses that have made no recent check.
func (b *balancers) forget(now time.Duration) {
	for address, one := range b.all { // order: each by itself
		if now-one.asked[regular-1] > recent {
			delete(b.all, address)
		}
	}
}

// gone returns when a balancer counts as gone unless it checks again, or 0 if its checks have not been regular.
func (one *balancer) gone(now time.Duration) time.Duration {
	first, last := one.asked[0], one.asked[regular-1]
	if one.checks < regular || now-first > recent {
		return 0
	}
	return last + (last - first) + late
}

// await waits until every balancer has seen enough failures or is gone, or ctx ends. It reports whether there are any balancers.
func (b *balancers) await(ctx context.Context) bool {
	for {
		some, left := b.waiting(b.rt.Elapsed())
		if left <= 0 {
			return some
		}

		overdue, cancel := b.rt.WithTimeout(ctx, left, nil)
		b.failed.Wait(overdue, ctx)
		cancel()
		if ctx.Err() != nil {
			return true
		}
	}
}

// waiting reports whether there are balancers, and how long to wait at most for the next check of any that has not seen enough failures.
func (b *balancers) waiting(now time.Duration) (some bool, left time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, one := range b.all { // order: only the maximum counts
		until := one.gone(now) - now
		some = some || until > 0
		if one.failures < enoughFailures {
			left = max(left, until)
		}
	}
	return some, left
}

package host

import (
	"sync"
	"time"
)

// rateLimiter limits the bytes per second that all replicas together send for catch-ups and splits.
type rateLimiter struct {
	rate int
	now  func() time.Duration

	mu   sync.Mutex
	free time.Duration // earliest time at which more bytes may be sent
}

// spend accounts for sent bytes, and returns how long to wait before sending more.
func (p *rateLimiter) spend(bytes int) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.now()
	p.free = max(p.free, now) + time.Duration(bytes)*time.Second/time.Duration(p.rate)
	return p.free - now
}

package host

import (
	"sync"
	"time"
)

// rateLimiter limits the snapshot bytes per second that all replicas together read and send.
type rateLimiter struct {
	rate int

	mu   sync.Mutex
	free time.Time // when the bytes sent so far are paid for
}

// spend accounts for sent bytes, and returns how long to wait before sending more.
func (p *rateLimiter) spend(bytes int) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if p.free.Before(now) {
		p.free = now
	}
	p.free = p.free.Add(time.Duration(bytes) * time.Second / time.Duration(p.rate))
	return p.free.Sub(now)
}

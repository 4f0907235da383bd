package jepsen

import (
	"sync"
	"time"
)

// Progress counts the completed requests of a workload, tracks the longest gap between them, and can pause the workload at a given count.
// It is safe for concurrent use.
type Progress struct {
	mu    sync.Mutex
	steps int
	start time.Time
	last  time.Time
	worst time.Duration
	limit int
	moved sync.Cond // uses mu; signalled when the limit changes
}

// NewProgress starts counting. After limit calls, the next one waits for Allow.
func NewProgress(limit int) *Progress {
	now := time.Now()
	p := &Progress{start: now, last: now, limit: limit}
	p.moved.L = &p.mu
	return p
}

func (p *Progress) step() {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.steps++
	p.worst = max(p.worst, now.Sub(p.last))
	p.last = now
	for p.steps >= p.limit {
		p.moved.Wait()
	}
}

// Allow resumes the workload until limit calls have completed. The pause does not count as a gap.
func (p *Progress) Allow(limit int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.limit = limit
	p.last = time.Now()
	p.moved.Broadcast()
}

// Steps returns the number of completed calls.
func (p *Progress) Steps() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.steps
}

// Idle returns the time since the last completed call.
func (p *Progress) Idle() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.last)
}

// Took returns the time from the start to the last response, and the longest gap between responses.
func (p *Progress) Took() (all, worst time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.last.Sub(p.start), p.worst
}

package pace

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"sqsd/wire"
)

func TestBusyQueueDoesNotStarveQuietQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		passes := make(chan struct{})
		defer close(passes)
		p := newPacer(4, func() { <-passes })
		var heavy, light atomic.Int32
		for range 100 {
			go func() { p.Wait(wire.Queue("heavy")); heavy.Add(1) }()
		}
		synctest.Wait()
		go func() { p.Wait(wire.Queue("light")); light.Add(1) }()
		synctest.Wait()
		passes <- struct{}{}
		if synctest.Wait(); heavy.Load() != 7 || light.Load() != 1 {
			t.Errorf("two batches started %d heavy and %d light requests, want 7 and 1", heavy.Load(), light.Load())
		}
	})
}

func TestPollerStartsEveryRequest(t *testing.T) {
	p := newPacer(4, newPass())
	var all sync.WaitGroup
	for range 10_000 {
		all.Go(func() { p.Wait(wire.Resource{}) })
	}
	all.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.lines) != 0 {
		t.Errorf("%d lines are left", len(p.lines))
	}
}

package pebbledisk

import (
	"sync"

	"sqsd/node/disk"
)

// checkpointer implements Sync for the state store by flushing the memtable. Requests that arrive during a flush share the next one.
//
// Invariant: a request completes only after a flush that started after its batch was applied.
type checkpointer struct {
	db    *DB
	ended chan struct{}

	mu      sync.Mutex
	arrived sync.Cond
	waiting []checkpoint
	closed  bool
}

// checkpoint is a pending Sync. Its batch is in the memtable unless err is set.
type checkpoint struct {
	err  error
	post func(func())
	done func(error)
}

func newCheckpointer(db *DB) *checkpointer {
	c := &checkpointer{db: db, ended: make(chan struct{})}
	c.arrived.L = &c.mu
	go c.run()
	return c
}

func (c *checkpointer) sync(b *disk.Batch, post func(func()), done func(error)) {
	err := c.db.Apply(b)
	c.mu.Lock()
	c.waiting = append(c.waiting, checkpoint{err: err, post: post, done: done})
	c.mu.Unlock()
	c.arrived.Signal()
}

func (c *checkpointer) run() {
	defer close(c.ended)
	for {
		c.mu.Lock()
		for len(c.waiting) == 0 && !c.closed {
			c.arrived.Wait()
		}
		requests := c.waiting
		c.waiting = nil
		c.mu.Unlock()

		if len(requests) == 0 {
			return
		}
		c.complete(requests)
	}
}

func (c *checkpointer) complete(requests []checkpoint) {
	err := c.db.flush()
	for _, r := range requests {
		outcome := err
		if r.err != nil {
			outcome = r.err
		}
		r.post(func() { r.done(outcome) })
	}
}

// close completes all pending requests and stops the goroutine.
func (c *checkpointer) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.arrived.Signal()
	<-c.ended
}

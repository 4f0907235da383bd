package pebbledisk

import (
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"sqsd/node/disk"
)

// committer implements Sync for the log store. A commit starts on the caller's goroutine, which preserves the order of each shard's Apply
// and Sync calls. The committer's goroutine then waits for the commits in FIFO order and posts their callbacks. It does not block on a
// commit that an earlier fdatasync has already covered.
type committer struct {
	db     *DB
	onSync func(time.Duration)
	ended  chan struct{}

	mu      sync.Mutex
	arrived sync.Cond
	waiting []commit
	closed  bool
}

// commit is a pending Sync.
type commit struct {
	batch   *pebble.Batch // valid only if err is nil
	err     error
	started time.Time
	post    func(func())
	done    func(error)
}

func newCommitter(db *DB, onSync func(time.Duration)) *committer {
	c := &committer{db: db, onSync: onSync, ended: make(chan struct{})}
	c.arrived.L = &c.mu
	go c.run()
	return c
}

func (c *committer) sync(b *disk.Batch, post func(func()), done func(error)) {
	started := time.Now()
	batch, err := c.db.startCommit(b)
	c.mu.Lock()
	c.waiting = append(c.waiting, commit{batch: batch, err: err, started: started, post: post, done: done})
	c.mu.Unlock()
	c.arrived.Signal()
}

func (c *committer) run() {
	defer close(c.ended)
	var batch []commit
	for {
		c.mu.Lock()
		for len(c.waiting) == 0 && !c.closed {
			c.arrived.Wait()
		}
		clear(batch)
		batch, c.waiting = c.waiting, batch[:0]
		c.mu.Unlock()
		if len(batch) == 0 {
			return
		}
		for _, w := range batch {
			c.complete(w)
		}
	}
}

func (c *committer) complete(w commit) {
	err := w.err
	if err == nil {
		err = c.db.waitCommit(w.batch)
		c.onSync(time.Since(w.started))
	}
	w.post(func() { w.done(err) })
}

// close completes all pending commits and stops the goroutine.
func (c *committer) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.arrived.Signal()
	<-c.ended
}

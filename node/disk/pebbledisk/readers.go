package pebbledisk

import (
	"cmp"
	"sync"
	"time"

	"sqsd/node/disk"
)

const (
	// readerCount reaches 8,000 IOPS at 1 ms. More readers would lengthen the queue of a saturated volume, in which log syncs wait too.
	readerCount = 8
	// deviceWait is longer than a cached read, and shorter than one from a network volume.
	deviceWait = 400 * time.Microsecond
)

// readers runs the background reads of all shards.
type readers struct {
	mu      sync.Mutex
	work    sync.Cond
	waiting disk.ReadQueue[*readBatch] // a batch appears once for each unstarted read
	closed  bool
}

// readBatch is one call of disk.Background.Go.
type readBatch struct {
	unstarted  []func() error
	unfinished int
	waited     bool
	err        error
	done       func(waited bool, err error)
}

func startReaders() *readers {
	r := &readers{}
	r.work.L = &r.mu
	for range readerCount {
		go r.run()
	}
	return r
}

// add queues some reads. done must not block.
func (r *readers) add(priority disk.Priority, reads []func() error, done func(waited bool, err error)) {
	if len(reads) == 0 {
		done(false, nil)
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	b := &readBatch{unstarted: reads, unfinished: len(reads), done: done}
	for range reads {
		r.waiting.Push(priority, b)
	}
	for range min(len(reads), readerCount) {
		r.work.Signal()
	}
}

func (r *readers) run() {
	for b, read := r.next(); b != nil; b, read = r.next() {
		started := time.Now()
		err := read()
		if r.finish(b, time.Since(started) > deviceWait, err) {
			b.done(b.waited, b.err)
		}
	}
}

// next waits for a read. It returns nil after close.
func (r *readers) next() (b *readBatch, read func() error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for ; !r.closed; r.work.Wait() {
		if r.waiting.Len() > 0 {
			b = r.waiting.Pop()
			read, b.unstarted = b.unstarted[0], b.unstarted[1:]
			return b, read
		}
	}
	return nil, nil
}

// finish records the outcome of a read, and reports whether it was the last of its batch.
func (r *readers) finish(b *readBatch, waited bool, err error) (isLast bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	b.unfinished--
	b.waited = b.waited || waited
	b.err = cmp.Or(b.err, err)
	return b.unfinished == 0
}

// close abandons the reads that have not started. Closing the store ends the others.
func (r *readers) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	r.work.Broadcast()
}

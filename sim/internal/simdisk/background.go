package simdisk

import (
	"cmp"
	"time"

	"sqsd/node/disk"
	"sqsd/sim/internal/engine"
)

const (
	// readerCount is that of node/disk/pebbledisk.
	readerCount = 8
	// readerDelay is the mean time until the operating system runs a reader.
	readerDelay = 200 * time.Microsecond
)

// readers runs the background reads of one boot.
type readers struct {
	waiting disk.ReadQueue[*readBatch] // a batch appears once for each unstarted read
	busy    int
	current *readBatch // the batch whose read is executing, if any
}

// readBatch is one call of Store.Go.
type readBatch struct {
	store      *Store
	unstarted  []func() error
	unfinished int
	waited     bool
	err        error // the first that a read has returned
	injected   error // one that a read has met, whether or not it returned it
	done       func(waited bool, err error)
}

// Go implements disk.Background.
func (s *Store) Go(priority disk.Priority, reads []func() error, done func(waited bool, err error)) {
	d := s.volume.disk
	b := &readBatch{store: s, unstarted: reads, unfinished: len(reads), done: done}
	if len(reads) == 0 {
		s.after(0, b.complete)
		return
	}

	for range reads {
		d.readers.waiting.Push(priority, b)
	}
	d.startReads()
}

func (d *Disk) startReads() {
	for r := &d.readers; r.waiting.Len() > 0 && r.busy < readerCount; r.busy++ {
		b := r.waiting.Pop()
		read := b.unstarted[0]
		b.unstarted = b.unstarted[1:]
		b.store.after(d.drawReadDelay(b), func() { d.runRead(b, read) })
	}
}

// drawReadDelay draws how long one read of a batch takes to start.
func (d *Disk) drawReadDelay(b *readBatch) time.Duration {
	r := d.env.Jitter("readers", int(d.machine))
	delay := r.Spread(readerDelay)
	if left := d.SlowReadsUntil - d.env.Now(); left > 0 {
		delay += min(r.Duration(0, d.ReadDelay), left)
		d.State.slowUntil = max(d.State.slowUntil, d.env.Now()+delay)
		b.waited = true
	}
	return delay
}

// HasSlowReads reports whether background reads are in progress while they are slow.
func (d *Disk) HasSlowReads() bool { return d.readers.busy > 0 && d.SlowReadsUntil > d.env.Now() }

func (d *Disk) runRead(b *readBatch, read func() error) {
	d.readers.current = b
	work, wait := d.Meter(func() { b.err = cmp.Or(b.err, read()) })
	d.readers.current = nil
	b.waited = b.waited || wait > 0

	b.store.after(work.Cost()+wait, func() {
		d.readers.busy--
		d.startReads()
		b.unfinished--
		if b.unfinished == 0 {
			b.complete()
		}
	})
}

func (b *readBatch) complete() {
	b.store.volume.disk.trace(engine.KindWake, 0)
	b.store.owner.Complete(func(error) { b.done(b.waited, b.err) }, b.injected)
}

// readFailed reports an injected error. The owner learns that of a background read when its batch completes.
func (s *Store) readFailed(err error) {
	if b := s.volume.disk.readers.current; b != nil {
		b.injected = err
	} else {
		s.owner.CallFailed(err)
	}
}

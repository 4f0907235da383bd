package pebbledisk

import (
	"errors"
	"fmt"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"sqsd/node/disk"
	"sqsd/node/disk/internal/watermark"
)

// pebbleLog is the log store of formats 1 to 4, until its migration. A commit starts on the caller's goroutine, which preserves the
// order of each shard's Apply and Sync calls. Another goroutine then waits for the commits in FIFO order and runs their callbacks. It does
// not block on a commit that an earlier fdatasync has already covered.
type pebbleLog struct {
	*DB
	watermark *watermark.File // nil if the store is read-only
	ended     chan struct{}

	mu      sync.Mutex
	arrived sync.Cond
	waiting []commit
	closed  bool
}

// commit is a pending Sync.
type commit struct {
	batch *pebble.Batch // valid only if err is nil
	err   error
	done  func(error)
}

// newPebbleLog takes over db.
func newPebbleLog(db *DB) (*pebbleLog, error) {
	l := &pebbleLog{DB: db, ended: make(chan struct{})}
	if err := l.openWatermark(); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	l.arrived.L = &l.mu
	go l.run()
	return l, nil
}

// walWatermarkName is the file that records the sequence number after the last acknowledged batch. Releases up to 0.4.0 do not write it.
const walWatermarkName = "SYNCED-WAL"

// checkTail returns the end of a log store, or an error if the store has lost acknowledged batches.
func (db *DB) checkTail() (end watermark.Position, err error) {
	view := db.db.NewSnapshot() // Pebble exposes its next sequence number only through a snapshot
	defer view.Close()
	end.Offset = uint64(db.db.Metrics().Snapshots.EarliestSeqNum)

	synced, err := watermark.Read(db.fs, db.fs.PathJoin(db.dir, walWatermarkName))
	if err == nil && end.Compare(synced) < 0 {
		err = fmt.Errorf("%w: %s: the end of the log is lost, with %d acknowledged writes", disk.ErrCorrupt, db.dir, synced.Offset-end.Offset)
	}
	return end, err
}

func (l *pebbleLog) openWatermark() error {
	end, err := l.checkTail()
	if err != nil || l.readOnly {
		return err
	}
	if l.watermark, err = watermark.Open(l.fs, l.fs.PathJoin(l.dir, walWatermarkName), end); err == nil {
		l.watermark.SyncInBackground(func(err error) { l.fail.Set(err) })
	}
	return err
}

// await blocks until a commit is durable and the watermark covers it.
func (l *pebbleLog) await(batch *pebble.Batch) error {
	if err := l.waitCommit(batch); err != nil {
		return err
	}
	if err := l.watermark.Advance(watermark.Position{Offset: l.synced.Load()}); err != nil {
		return l.fail.Set(err)
	}
	return nil
}

func (l *pebbleLog) Sync(b *disk.Batch, done func(error)) {
	batch, err := l.startCommit(b)
	l.mu.Lock()
	l.waiting = append(l.waiting, commit{batch: batch, err: err, done: done})
	l.mu.Unlock()
	l.arrived.Signal()
}

func (l *pebbleLog) run() {
	defer close(l.ended)
	var batch []commit
	for {
		l.mu.Lock()
		for len(l.waiting) == 0 && !l.closed {
			l.arrived.Wait()
		}
		clear(batch)
		batch, l.waiting = l.waiting, batch[:0]
		l.mu.Unlock()

		if len(batch) == 0 {
			return
		}
		for _, c := range batch {
			if c.err == nil {
				c.err = l.await(c.batch)
			}
			c.done(c.err)
		}
	}
}

// Size adds the active WAL, which Pebble counts only once it is closed.
func (l *pebbleLog) Size() uint64 {
	m := l.db.Metrics()
	return m.DiskSpaceUsage() - m.WAL.PhysicalSize + max(m.WAL.PhysicalSize, m.WAL.Size)
}

func (l *pebbleLog) Close() error {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.arrived.Signal()
	<-l.ended
	return errors.Join(l.watermark.Close(), l.DB.Close())
}

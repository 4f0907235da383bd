package seglog

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/disk/internal/fsutil"
	"sqsd/node/disk/internal/watermark"
)

// Mode is how a log is opened.
type Mode uint8

// The modes.
const (
	ReadWrite Mode = iota
	ReadOnly
	// Salvage is like ReadOnly, but tolerates corruption. The log shows all readable batches, so a lost one may leave old values.
	Salvage
)

// Options configures a [Log].
type Options struct {
	FS vfs.FS
	// Dir must exist, and the caller must have locked it. The log ignores files other than segments and the watermark.
	Dir  string
	Mode Mode
	// OnlyKey, if set, lets a read-only log skip the segments that it does not need for this key. Other keys may then appear to be absent.
	OnlyKey string
	// SegmentBytes is the size at which a segment is sealed, not counting its manifest. It may change between runs.
	SegmentBytes int
	// MaxOpenFiles, if set, is how many of the newest segments stay open. Each read of an older one opens its file.
	MaxOpenFiles int
	// OnFail, if set, is called once with the error that stopped the log. It must not call into the log.
	OnFail func(error)
	// Logf, if set, receives warnings about a slow disk.
	Logf func(format string, args ...any)
	// Stepped, if set, makes the log deterministic for the simulator. The log draws its salts from this source and starts no goroutine: the
	// caller must call [Log.Step] and [Log.SyncWatermark].
	Stepped rand.Source
}

// maxBatchBytes keeps offsets within 32 bits.
const maxBatchBytes = 1 << 30

// Log is an open store. It is safe for concurrent use. Its errors wrap those of package disk, or codec.ErrNewerFormat.
type Log struct {
	opts      Options
	size      atomic.Int64    // of all segments
	watermark *watermark.File // nil unless the mode is ReadWrite
	writer    sync.WaitGroup
	reclaimer sync.WaitGroup
	reclaims  chan struct{} // wakes the reclaimer
	skipped   error         // see Skipped

	mu       sync.Mutex
	queued   sync.Cond // signals the writer
	synced   sync.Cond // broadcast after each frame
	index    index
	segments []*segment // oldest first; the last one is the head
	spares   []*segment // no durable manifest needs them
	queue    []*commit  // the last one accepts more batches
	closing  bool       // stops the reclaimer
	closed   bool       // stops the writer
	err      error

	format      codec.Format // of new frames
	linker      Linker       // nil if no store links to the log
	linkThrough uint64       // the number of the last segment for which a link was requested
}

// segment is a file of the log. Log.mu guards all fields but the file and its size, which the writer owns while it appends to them.
type segment struct {
	segmentID
	file     vfs.File     // nil until the writer gets to a new segment, and after closeIfOld
	reading  sync.RWMutex // keeps closeIfOld from closing the file during a read
	fileSize int
	previews previews // constant after recovery

	end, durable int    // the offsets up to which frames are queued, and synced
	manifestEnd  int    // 0 in a recovered segment; constant once the writer gets to the segment
	values       uint32 // the number of the head's next value
	live         bitmap
	liveBytes    int
	readers      int  // open snapshots that may read it
	hasWatermark bool // recovery has found the record of requireWatermark
	link         linkState
}

// newSegment draws the salt from the runtime's unpredictable generator. The simulator seeds crypto/rand for raft, and the writer's
// goroutine must not consume that stream.
func (l *Log) newSegment(number uint64) *segment {
	if l.opts.Stepped != nil {
		return &segment{segmentID: segmentID{number, l.opts.Stepped.Uint64()}}
	}
	return &segment{segmentID: segmentID{number, rand.Uint64()}}
}

func newLog(o Options) *Log {
	l := &Log{opts: o, index: newIndex(), reclaims: make(chan struct{}, 1), format: codec.FormatSegmentLog}
	l.queued.L = &l.mu
	l.synced.L = &l.mu
	return l
}

// Create creates an empty log in a directory without segments. It is not atomic: after a crash, the caller must delete the segments.
func Create(o Options) (*Log, error) {
	l := newLog(o)
	first := l.newSegment(1)
	if err := l.createFile(first); err != nil {
		return nil, fsutil.Classify(err)
	}
	if err := l.openWatermark(first); err != nil {
		return nil, errors.Join(err, first.closeFile())
	}

	l.startSegment(first)
	return l.start()
}

// start writes a frame, which holds the manifest of a new head or proves that the recovered frames were synced, and starts the goroutines.
func (l *Log) start() (*Log, error) {
	l.requireWatermark()
	l.flush(l.dequeue())
	if l.err == nil {
		l.fail(l.removeAbandoned())
	}
	if l.err != nil {
		return nil, errors.Join(l.err, l.closeFiles())
	}

	if l.opts.Stepped != nil {
		return l, nil
	}

	l.watermark.SyncInBackground(func(err error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.fail(err)
	})
	l.writer.Go(l.runWriter)
	l.reclaimer.Go(l.runReclaimer)
	l.wakeReclaimer()
	return l, nil
}

func (l *Log) head() *segment { return l.segments[len(l.segments)-1] }

func (l *Log) path(s *segment) string { return l.opts.FS.PathJoin(l.opts.Dir, s.name()) }

// Size returns the disk usage in bytes.
func (l *Log) Size() uint64 { return uint64(l.size.Load()) }

// Apply writes b without waiting for it to be durable. It copies b.
func (l *Log) Apply(b *disk.Batch) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.append(b, func(error) {})
	return l.err
}

// Sync writes b, which it copies, and calls done once b and all earlier batches are durable. Callbacks run in order on the writer's
// goroutine, so they must not wait for the log.
func (l *Log) Sync(b *disk.Batch, done func(error)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.append(b, done)
}

// append adds a batch to the next frame. The caller holds mu.
func (l *Log) append(b *disk.Batch, done func(error)) {
	if l.opts.Mode != ReadWrite {
		panic("write to a read-only log")
	}

	c := l.nextCommit()
	head := l.head()
	c.done = append(c.done, done)
	if b.Size() > maxBatchBytes {
		l.fail(fmt.Errorf("a batch has %d bytes; the limit is %d", b.Size(), maxBatchBytes))
	}
	if l.err != nil {
		return
	}

	c.data = slices.Grow(c.data, b.Size())
	b.Each(func(kind disk.OpKind, key, value []byte) {
		l.index.apply(head, c.add(kind, key, value))
		if kind != disk.OpSet {
			l.wakeReclaimer()
		}
	})

	head.end = c.end()
	if head.end-head.manifestEnd >= l.opts.SegmentBytes {
		l.rotate()
	}
}

// nextCommit returns the commit that accepts batches for the head, and queues one if necessary. The caller holds mu.
func (l *Log) nextCommit() *commit {
	if n := len(l.queue); n > 0 && l.queue[n-1].segment == l.head() {
		return l.queue[n-1]
	}
	return l.queueCommit()
}

// queueCommit starts a new frame in the head. The caller holds mu.
func (l *Log) queueCommit() *commit {
	head := l.head()
	c := newCommit(head, l.format)
	head.end = c.end()
	l.queue = append(l.queue, c)
	l.queued.Signal()
	return c
}

// rotate seals the head and starts a new one. The caller holds mu.
func (l *Log) rotate() {
	c := l.nextCommit()
	if c.offset == 0 { // the manifest must be durable before the successor exists
		c = l.queueCommit()
	}

	c.sealed = true
	c.successor = l.newSegment(l.head().number + 1)
	l.startSegment(c.successor)
	l.requireWatermark()
}

// startSegment makes s the head and queues its manifest, which retires the segments without live values. The caller holds mu.
func (l *Log) startSegment(s *segment) {
	var m manifest
	var kept, retired []*segment
	for _, old := range l.segments {
		if old.liveBytes == 0 {
			retired = append(retired, old)
		} else {
			kept = append(kept, old)
			m = append(m, manifestEntry{old.segmentID, old.live.encode()})
		}
	}

	if l.linker != nil && slices.ContainsFunc(retired, (*segment).mayBeLinked) {
		l.linker.Dropped()
	}

	l.segments = append(kept, s) // a new slice, because snapshots share the old one
	c := l.nextCommit()
	c.data = codec.AppendBytes(c.data, codec.Append(nil, &m))
	c.retired = retired
	s.end = c.end()
	s.manifestEnd = c.end()
}

// fail stops the log, unless err is nil or the log has already failed. The caller holds mu.
func (l *Log) fail(err error) {
	if err == nil || l.err != nil {
		return
	}

	l.err = fsutil.Classify(err)
	if l.opts.OnFail != nil {
		l.opts.OnFail(l.err)
	}
}

// Close makes all batches durable, calls their callbacks, and closes the files. The caller must close all snapshots first.
func (l *Log) Close() error {
	if l.opts.Mode == ReadWrite {
		l.mu.Lock()
		l.closing = true
		l.mu.Unlock()
		l.wakeReclaimer()
		l.reclaimer.Wait()

		l.mu.Lock()
		l.awaitDurable(l.head(), l.head().end)
		l.nextCommit() // proves that the previous frame was synced
		l.closed = true
		l.mu.Unlock()
		l.writer.Wait()
	}

	err := l.closeFiles() // stops the last goroutine that can set l.err
	return errors.Join(l.err, err)
}

// awaitDurable blocks until a segment is synced up to an offset, or the log fails. The caller holds mu.
func (l *Log) awaitDurable(s *segment, offset int) {
	for s.durable < offset && l.err == nil {
		if l.opts.Stepped == nil {
			l.synced.Wait()
			continue
		}

		l.mu.Unlock()
		l.flush(l.dequeue())
		l.mu.Lock()
	}
}

func (l *Log) closeFiles() error {
	err := l.watermark.Close()
	for _, s := range slices.Concat(l.segments, l.spares) {
		err = errors.Join(err, s.closeFile())
	}
	return fsutil.Classify(err)
}

func (s *segment) closeFile() error {
	if s.file == nil {
		return nil
	}
	return s.file.Close()
}

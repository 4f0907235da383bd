package pebbledisk

import (
	"cmp"
	"errors"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
	"sqsd/node/disk/internal/seglog"
	"sqsd/node/disk/pebbledisk/internal/workaround"
)

// LogDB is a node's log store. It consists of segments, or of the Pebble store of an earlier release until [LogDB.Migrate] converts that.
// It is safe for concurrent use, provided that concurrent batches write different keys.
type LogDB struct {
	opts    Options
	lock    io.Closer
	fail    *workaround.Failure // shared with the Pebble store
	closing atomic.Bool
	callers callers

	mu      sync.RWMutex // writes hold it shared, and the steps of a migration exclusively
	engine  logEngine
	readers *sync.WaitGroup // of engine
	mirror  *seglog.Log     // during a migration, it gets every write too
}

// logEngine is one of the two layouts of the log store. The callbacks of Sync run on a goroutine of the engine.
type logEngine interface {
	disk.Store
	Size() uint64
	Close() error
}

// OpenLog opens or creates a log store, and cleans up after an interrupted creation or migration. Its errors are those of [Open].
func OpenLog(o Options) (*LogDB, error) {
	lock, err := o.lockDir()
	if err != nil {
		return nil, err
	}

	l := &LogDB{opts: o, lock: lock, fail: newFailure(&o), readers: new(sync.WaitGroup)}
	if l.engine, err = l.openEngine(); err != nil {
		return nil, errors.Join(err, lock.Close())
	}

	if !o.ReadOnly {
		if err := l.removeLeftovers(); err != nil {
			return nil, errors.Join(workaround.MapError(err), l.Close())
		}
	}
	return l, nil
}

func (l *LogDB) openEngine() (logEngine, error) {
	names, err := l.opts.FS.List(l.opts.Dir)
	switch {
	case err != nil:
		return nil, workaround.MapError(err)
	case hasSegments(names):
		return seglog.Open(l.segmentOptions())
	case !l.opts.ReadOnly && !l.opts.MustExist && !slices.ContainsFunc(names, isPebbleFile):
		created, err := l.create()
		return created, workaround.MapError(err)
	}

	db, err := openLocked(l.opts, Log, io.NopCloser(nil), l.fail)
	if err != nil {
		return nil, err
	}
	return newPebbleLog(db)
}

// create creates an empty log. It is atomic in the same way as a migration.
func (l *LogDB) create() (logEngine, error) {
	if err := l.removeLeftovers(); err != nil {
		return nil, err
	}
	created, err := l.createSegments()
	if err != nil {
		return nil, err
	}
	if err := l.removeMigrating(); err != nil {
		return nil, errors.Join(err, created.Close())
	}
	return created, nil
}

// segmentsPerMemTable sizes segments so that both layouts have about the same overhead on disk.
const segmentsPerMemTable = 4

func (l *LogDB) segmentOptions() seglog.Options {
	o := seglog.Options{
		FS: l.opts.FS, Dir: l.opts.Dir, SegmentBytes: int(cmp.Or(l.opts.MemTableBytes, defaultMemTableBytes) / segmentsPerMemTable),
		MaxOpenFiles: l.opts.maxOpenFiles(),
		OnFail:       func(err error) { l.fail.Set(err) }, Logf: l.opts.Logf,
	}
	if l.opts.ReadOnly {
		o.Mode = seglog.ReadOnly
	}
	return o
}

// acquire returns the engine, which stays open until release is called.
func (l *LogDB) acquire() (e logEngine, release func()) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	l.readers.Add(1)
	return l.engine, l.readers.Done
}

// Get implements disk.Reader.
func (l *LogDB) Get(key []byte) ([]byte, error) {
	if !l.callers.enter() {
		return nil, errClosed
	}
	defer l.callers.leave()

	e, release := l.acquire()
	defer release()
	return e.Get(key)
}

// Scan implements disk.Reader.
func (l *LogDB) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	if !l.callers.enter() {
		return errClosed
	}
	defer l.callers.leave()

	e, release := l.acquire()
	defer release()
	return e.Scan(lo, hi, f)
}

// ScanPreviews implements disk.Previewer. In a Pebble store, it reads the whole values.
func (l *LogDB) ScanPreviews(lo, hi []byte, f func(key, preview []byte, size int) bool) error {
	if !l.callers.enter() {
		return errClosed
	}
	defer l.callers.leave()

	e, release := l.acquire()
	defer release()
	return disk.ScanPreviews(e, lo, hi, f)
}

// Snapshot returns a point-in-time view of the store.
func (l *LogDB) Snapshot() disk.Snapshot {
	e, release := l.acquire()
	return logSnapshot{e.Snapshot(), release}
}

type logSnapshot struct {
	disk.Snapshot
	release func()
}

func (s logSnapshot) Close() error {
	defer s.release()
	return s.Snapshot.Close()
}

// Size returns the disk usage in bytes.
func (l *LogDB) Size() uint64 {
	if !l.callers.enter() {
		return 0
	}
	defer l.callers.leave()

	e, release := l.acquire()
	defer release()
	return e.Size()
}

// VerifyTables is [DB.VerifyTables] for a Pebble store. OpenLog has already verified segments.
func (l *LogDB) VerifyTables() error {
	if old, ok := l.engine.(*pebbleLog); ok {
		return old.VerifyTables()
	}
	return nil
}

// Apply writes b without syncing.
func (l *LogDB) Apply(b *disk.Batch) error {
	if !l.callers.enter() {
		return errClosed
	}
	defer l.callers.leave()

	l.mu.RLock()
	defer l.mu.RUnlock()
	l.writeMirror(b)
	return l.engine.Apply(b)
}

// Sync writes b, and calls done once b and all earlier batches are durable. Callbacks run in order on another goroutine, and must not call
// into the store.
func (l *LogDB) Sync(b *disk.Batch, done func(error)) {
	if !l.callers.enter() {
		go done(errClosed)
		return
	}
	defer l.callers.leave()

	l.mu.RLock()
	defer l.mu.RUnlock()
	l.writeMirror(b)
	l.engine.Sync(b, done)
}

func (l *LogDB) writeMirror(b *disk.Batch) {
	if l.mirror != nil {
		_ = l.mirror.Apply(b) // a failure stops the engine too
	}
}

// Close makes all writes durable, calls their callbacks, and closes the store. Later reads and writes fail. No snapshot may be open.
func (l *LogDB) Close() error {
	l.callers.close(l.fail)
	return errors.Join(l.engine.Close(), l.lock.Close())
}

// Salvaged is what is left of a corrupt store. Unreadable keys are absent.
type Salvaged struct {
	disk.Reader
	io.Closer
	// Skipped is the corruption found in a log, if any. Every shard may then lack its latest entries, which no read would reveal.
	Skipped error
}

// Salvage opens a corrupt store for reading.
func Salvage(fs vfs.FS, dir string, role Role) (*Salvaged, error) { return salvage(fs, dir, role, "") }

// SalvageLogKey is like [Salvage] for one key of a log store. If the key exists, it may neither read nor verify the other keys.
func SalvageLogKey(fs vfs.FS, dir, key string) (*Salvaged, error) { return salvage(fs, dir, Log, key) }

func salvage(fs vfs.FS, dir string, role Role, onlyKey string) (*Salvaged, error) {
	segmented, err := HasSegments(fs, dir)
	if err != nil {
		return nil, err
	}

	if segmented {
		log, err := seglog.Open(seglog.Options{FS: fs, Dir: dir, Mode: seglog.Salvage, OnlyKey: onlyKey})
		if err != nil {
			return nil, err
		}
		return &Salvaged{Reader: log, Closer: log, Skipped: log.Skipped()}, nil
	}

	versions, err := Versions(fs, dir)
	if len(versions) == 0 {
		return nil, cmp.Or(err, disk.ErrCorrupt)
	}
	db, err := Open(Options{Dir: dir, FS: versions[0], ReadOnly: true}, role)
	if err != nil {
		return nil, err
	}

	_, lost := db.checkTail()
	return &Salvaged{Reader: db.Readable(), Closer: db, Skipped: lost}, nil
}

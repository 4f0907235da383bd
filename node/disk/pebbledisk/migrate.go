package pebbledisk

import (
	"bytes"
	"errors"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
	"sqsd/node/disk/internal/seglog"
	"sqsd/node/disk/pebbledisk/internal/workaround"
)

// A migration builds the segments beside the Pebble store, which keeps serving. The file migratingName is durable before the first segment
// exists, and its removal commits the migration. After a crash, the layout that lost is deleted.
const migratingName = "MIGRATING"

// copyBytes is how much a migration copies at a time, while writes wait.
const copyBytes = 1 << 20

// endOfKeys sorts after every key of the log store.
var endOfKeys = bytes.Repeat([]byte{0xff}, 64)

var errClosing = errors.New("the store is closing")

// HasSegments reports whether the log store in a directory consists of segments. Those of an unfinished creation or migration do not count.
func HasSegments(fs vfs.FS, dir string) (bool, error) {
	names, err := fs.List(dir)
	return hasSegments(names), workaround.MapError(err)
}

func hasSegments(names []string) bool {
	return slices.ContainsFunc(names, seglog.IsSegment) && !slices.Contains(names, migratingName)
}

func isPebbleFile(name string) bool { return workaround.IsStoreFile(name) || name == walWatermarkName }

// Migrate converts a Pebble store to segments while it is in use. It does nothing if that has been done, or if the disk lacks the space.
// Releases up to 0.3.0 cannot read the result. An error stops the store. Calls must not overlap.
func (l *LogDB) Migrate() error {
	old, ok := l.engine.(*pebbleLog)
	if !ok || l.fail.Err() != nil {
		return l.fail.Err()
	}

	if usage, err := l.opts.FS.GetDiskUsage(l.opts.Dir); err == nil && usage.AvailBytes/2 < old.Size() {
		l.fail.Errorf("the raft log keeps its older, slower layout until a restart finds %d MB of free disk space", 2*old.Size()>>20+1)
		return nil
	}

	if err := l.migrate(old); err != nil && !errors.Is(err, errClosing) {
		return l.fail.Set(err)
	}
	return nil
}

func (l *LogDB) migrate(old *pebbleLog) error {
	next, err := l.createSegments()
	if err != nil {
		return err
	}

	l.setMirror(next)
	readers := l.readers
	if err = l.copyKeys(old, next); err == nil {
		err = l.cutOver(old, next)
	}
	if err != nil {
		l.setMirror(nil)
		return errors.Join(err, next.Close())
	}

	readers.Wait()
	if err := old.Close(); err != nil {
		return err
	}
	return l.removeLeftovers()
}

func (l *LogDB) createSegments() (*seglog.Log, error) {
	fs, dir := l.opts.FS, l.opts.Dir
	f, err := fs.Create(fs.PathJoin(dir, migratingName), vfs.WriteCategoryUnspecified)
	if err == nil {
		err = errors.Join(f.Close(), SyncDir(fs, dir))
	}
	if err != nil {
		return nil, err
	}
	return seglog.Create(l.segmentOptions())
}

func (l *LogDB) setMirror(mirror *seglog.Log) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mirror = mirror
}

// copyKeys copies the current value of every key. Each step excludes writes, so it never replaces a newer value that the mirror has.
func (l *LogDB) copyKeys(old *pebbleLog, next *seglog.Log) error {
	var b disk.Batch
	for from := []byte{}; !l.closing.Load(); b.Reset() {
		l.mu.Lock()
		err := old.Scan(from, endOfKeys, func(key, value []byte) bool {
			b.Set(key, value)
			from = successor(key)
			return b.Size() < copyBytes
		})
		l.writeMirror(&b)
		l.mu.Unlock()

		if err == nil {
			err = drain(next)
		}
		if err != nil || b.Size() < copyBytes {
			return err
		}
	}
	return errClosing
}

// cutOver commits the migration. Writes wait meanwhile, so both layouts are complete whichever of them a crash leaves in charge.
func (l *LogDB) cutOver(old *pebbleLog, next *seglog.Log) error {
	l.mu.Lock()
	defer l.mu.Unlock()

	err := errors.Join(drain(old), drain(next))
	if err == nil {
		err = l.removeMigrating()
	}
	if err != nil {
		return l.fail.Set(err) // before writes resume, because the commit may be durable
	}

	l.engine = next
	l.mirror = nil
	l.readers = new(sync.WaitGroup)
	return nil
}

// drain waits until all batches of a store are durable and their callbacks have run.
func drain(s disk.Store) error {
	done := make(chan error, 1)
	s.Sync(&disk.Batch{}, func(err error) { done <- err })
	return <-done
}

// removeLeftovers deletes the files of the layout that is not in use.
func (l *LogDB) removeLeftovers() error {
	if _, migrated := l.engine.(*seglog.Log); migrated {
		return l.removeFiles(isPebbleFile)
	}

	if err := l.removeFiles(func(name string) bool { return seglog.IsSegment(name) || name == seglog.WatermarkName }); err != nil {
		return err
	}
	return l.removeMigrating()
}

// removeMigrating puts the segments in charge, if there are any.
func (l *LogDB) removeMigrating() error {
	return l.removeFiles(func(name string) bool { return name == migratingName })
}

// removeFiles durably deletes the selected files. It syncs even if there are none, in case a process that crashed has deleted them.
func (l *LogDB) removeFiles(selects func(name string) bool) error {
	fs, dir := l.opts.FS, l.opts.Dir
	names, err := fs.List(dir)
	for _, name := range names {
		if err == nil && selects(name) {
			err = fs.Remove(fs.PathJoin(dir, name))
		}
	}

	if err != nil {
		return err
	}
	return SyncDir(fs, dir)
}

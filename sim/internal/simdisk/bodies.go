package simdisk

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"sqsd/model"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/disk/steplog"
	"sqsd/sim/internal/engine"
)

const (
	linkingPercent    = 40 // of disks; the others cannot link
	failedLinkPercent = 5
	reclaimPercent    = 30      // of the occasions
	ampleBytes        = 1 << 30 // of free space
)

// linkedBodies runs the production layer that leaves bodies in the log's segments. It serves the reads of a state volume, whose own content
// is the oracle for it. The volume decides what is durable.
type linkedBodies struct {
	volume  *Volume
	random  engine.Random
	files   *files // the state's directory
	raw     *rawStore
	layer   *steplog.Bodies
	slack   int
	hasWork bool
	linker  steplog.Linker
}

// rawStore is the store below the layer.
type rawStore struct {
	*memdisk.Content
	durable *memdisk.Content
	pending []write
	number  uint64 // the write of the volume with which the next batch becomes durable
}

func newRawStore(c *memdisk.Content, number uint64) *rawStore {
	return &rawStore{Content: c.Clone(), durable: c.Clone(), number: number}
}

func (s *rawStore) Apply(b *disk.Batch) error {
	copied := new(disk.Batch)
	copied.Append(b)
	s.pending = append(s.pending, write{s.number, copied})
	_ = s.Write(copied) // the volume checks single deletes
	return nil
}

func (s *rawStore) Snapshot() disk.Snapshot { return s.Clone() }

// newLinkedBodies returns nil for a disk that cannot link.
func newLinkedBodies(v *Volume) *linkedBodies {
	r := engine.NewNumberedRandom(v.disk.env.Seed, "bodies", int(v.disk.machine))
	if !r.Chance(linkingPercent) {
		return nil
	}

	l := &linkedBodies{volume: v, random: r, slack: r.IntN(3) * v.disk.Log.segments.segmentBytes}
	l.reset()
	return l
}

func (l *linkedBodies) must(err error) {
	if err != nil {
		engine.Violate(model.Durable, "", "the %s has lost a linked body although its files are intact: %v", l.volume.name, err)
	}
}

// reset replaces the directory with one that has the volume's durable content inline.
func (l *linkedBodies) reset() {
	l.files = newFiles()
	l.restart(l.volume.Durable())
}

func (l *linkedBodies) restart(raw *memdisk.Content) {
	var err error
	l.raw = newRawStore(raw, l.volume.lastWrite+1)
	l.layer, err = l.open(l.files, l.raw, currentLog{l})
	l.must(err)
}

func (l *linkedBodies) open(dir *files, raw *rawStore, log steplog.BodiesLog) (*steplog.Bodies, error) {
	return steplog.OpenBodies(steplog.BodiesOptions{
		Directory: steplog.Directory{FS: dir}, Backend: raw, Log: log,
		MaxReferences: 1 << l.random.Between(4, 12), Slack: l.slack, Wake: func() { l.hasWork = true },
	})
}

// currentLog implements steplog.BodiesLog with the volume's log, which damage or a restore may replace after the layer was opened.
type currentLog struct{ bodies *linkedBodies }

func (c currentLog) segments() *segments { return c.bodies.volume.disk.Log.segments }

func (c currentLog) Find(key []byte) (steplog.Place, bool) { return c.segments().log.Find(key) }
func (c currentLog) Salts() []uint64                       { return c.segments().log.Salts() }
func (c currentLog) Unlinked(salt uint64)                  { c.segments().log.Unlinked(salt) }
func (c currentLog) SetLinker(to steplog.Linker)           { c.bodies.linker = to }

func (c currentLog) RequestLinks() {
	c.segments().files.onLink = c.bodies.link
	c.segments().log.SetLinker(c.bodies.linker)
	c.segments().log.RequestLinks()
}

func (l *linkedBodies) link(name string, n *inode) error {
	if l.files.names[name] != nil || l.random.Chance(failedLinkPercent) {
		return errors.New("the link fails")
	}
	l.files.names[name] = n
	return nil
}

func (l *linkedBodies) apply(w write) {
	l.raw.number = w.number
	l.must(l.layer.Apply(w.batch))
	l.raw.number++

	if l.hasWork {
		l.mayReclaim()
	}
}

// collect begins a sync of the volume. The reclaimer may run at either end of it.
func (l *linkedBodies) collect() (synced func()) {
	l.checkReuse()
	collected := l.layer.Collect()
	l.mayReclaim()

	_, err := l.open(l.files, newRawStore(l.raw.durable, 0), nil) // as after a crash now
	l.must(err)

	return func() {
		collected()
		l.mayReclaim()
	}
}

// checkReuse finds a file that has become another segment while it was linked. Its old bodies are seldom still read.
func (l *linkedBodies) checkReuse() {
	seen := map[*inode]bool{}
	for _, name := range l.files.sortedNames() {
		if seen[l.files.names[name]] {
			engine.Violate(model.Durable, "", "the log has reused a file that the %s had linked: %s", l.volume.name, name)
		}
		seen[l.files.names[name]] = true
	}
}

// mayReclaim leaves a sync that the layer asks for to the next checkpoint.
func (l *linkedBodies) mayReclaim() {
	if l.random.Chance(reclaimPercent) {
		l.reclaim(1 << l.random.Between(14, 30))
	}
}

func (l *linkedBodies) reclaim(free int) (needsSync bool) {
	l.hasWork = false
	needsSync, err := l.layer.Reclaim(free)
	l.must(err)
	return needsSync
}

// keep makes the writes up to number durable. Like Pebble, it syncs the directory first.
func (l *linkedBodies) keep(number uint64) {
	l.files.syncNames()
	for len(l.raw.pending) > 0 && l.raw.pending[0].number <= number {
		_ = l.raw.durable.Write(l.raw.pending[0].batch)
		l.raw.pending = l.raw.pending[1:]
	}
}

// crash follows that of the volume.
func (l *linkedBodies) crash() {
	l.files.loseNames(l.random)
	l.restart(l.raw.durable)
	l.checkContent(l.layer, l.volume.Visible)
	l.tryDamage(Damage(l.random.IntN(int(Damages))))
	l.tryDrain()
}

// checkContent compares the keys of the shards.
func (l *linkedBodies) checkContent(layer disk.Reader, want *memdisk.Content) {
	want.Tree.Scan(func(r memdisk.Record) bool {
		value, err := layer.Get(r.Key)
		l.must(err)
		l.checkValue(r, value)
		return true
	})
}

func (l *linkedBodies) checkValue(want memdisk.Record, value []byte) {
	if !bytes.Equal(value, want.Value) {
		engine.Violate(model.NoSilentCorruption, "", "the %s returns other bytes for key %x than were written", l.volume.name, want.Key)
	}
}

// tryDamage opens a copy in which one file is damaged. The start must report missing bytes, and a read must report changed ones.
func (l *linkedBodies) tryDamage(d Damage) {
	dir := l.files.clone()
	names := dir.sortedNames()
	if len(names) == 0 {
		return
	}
	dir.damage(names[l.random.IntN(len(names))], d, l.random)

	layer, err := l.open(dir, newRawStore(l.raw.Content, 0), nil)
	if errors.Is(err, disk.ErrCorrupt) {
		return
	}
	l.must(err)

	l.volume.Visible.Tree.Scan(func(r memdisk.Record) bool {
		value, err := layer.Get(r.Key)
		if changesBytes := d == Flipped || d == Outdated; !changesBytes || !errors.Is(err, disk.ErrCorrupt) {
			l.must(err)
			l.checkValue(r, value)
		}
		return true
	})
}

// checkedReader fails the run if the layer cannot read a value: the volume injects its corruption above the layer.
type checkedReader struct {
	disk.Reader
	store *Store
}

func (r checkedReader) Get(key []byte) ([]byte, error) {
	value, err := r.Reader.Get(key)
	return value, r.check(err)
}

func (r checkedReader) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	return r.check(r.Reader.Scan(lo, hi, f))
}

func (r checkedReader) check(err error) error {
	if !errors.Is(err, disk.ErrNotFound) && !r.store.owner.Crashed() {
		r.store.volume.bodies.must(err)
	}
	return err
}

// checkAtRest checks that the layer returns what was written, and reclaims its garbage without a checkpoint.
func (l *linkedBodies) checkAtRest() {
	for l.hasWork = true; l.hasWork; {
		if l.reclaim(ampleBytes) {
			l.sync()
		}
	}
	l.checkContent(l.layer, l.volume.Visible)

	used := 0
	for _, name := range l.files.sortedNames() {
		if !l.isInLog(name) {
			used += len(l.files.names[name].data)
		}
	}

	if live := l.linkedBytes(); used > 2*live+2*l.slack {
		engine.Violate(model.GracefulOverload, "", "the %s keeps %d bytes of linked files for %d bytes of messages", l.volume.name, used, live)
	}
}

func (l *linkedBodies) sync() {
	synced := l.layer.Collect()
	l.volume.Flush()
	l.keep(l.raw.number)
	synced()
}

// isInLog reports whether the log has a segment with the salt of a file.
func (l *linkedBodies) isInLog(name string) bool {
	salt, _, _ := strings.Cut(name, ".")
	return slices.ContainsFunc(l.volume.disk.Log.segments.files.sortedNames(), func(s string) bool { return strings.Contains(s, salt) })
}

// linkedBytes returns the size of the values that the store below the layer does not have as they are.
func (l *linkedBodies) linkedBytes() (total int) {
	l.volume.Visible.Tree.Scan(func(r memdisk.Record) bool {
		if stored, _ := l.raw.Get(r.Key); !bytes.Equal(stored, r.Value) {
			total += len(r.Value)
		}
		return true
	})
	return total
}

// tryDrain deletes all keys of a copy, half of them while its bodies are being moved, and the rest behind a snapshot. No record and no
// file may remain.
func (l *linkedBodies) tryDrain() {
	dir := l.files.clone()
	raw := newRawStore(l.raw.Content, 0)
	want := l.volume.Visible.Clone()
	layer, err := l.open(dir, raw, nil)
	l.must(err)

	deleteSome := func(percent int) {
		var b disk.Batch
		for _, record := range want.Tree.Items() {
			if l.random.Chance(percent) {
				b.Delete(record.Key)
			}
		}
		dir.onRead = nil
		l.must(errors.Join(layer.Apply(&b), want.Write(&b)))
	}
	reclaim := func() {
		_, err := layer.Reclaim(ampleBytes)
		l.must(err)
	}

	dir.onRead = func() { deleteSome(50) }
	reclaim()
	dir.onRead = nil
	l.checkContent(layer, want)

	view, viewed := layer.Snapshot(), want.Clone()
	deleteSome(100)
	layer.Collect()()
	reclaim()
	l.checkContent(view, viewed)

	l.must(view.Close())
	reclaim()
	if raw.Tree.Len() > 0 || len(dir.names) > 0 {
		engine.Violate(model.GracefulOverload, "", "the %s keeps %d records and %d linked files after all its keys were deleted",
			l.volume.name, raw.Tree.Len(), len(dir.names))
	}
}

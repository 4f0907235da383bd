package sim

import (
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"

	"sqsd/model"
	"sqsd/node"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/sim/internal/engine"
)

// Fault model of a disk: a sync takes the disk's latency, or up to a hundred times as long during a stall. A crash keeps all
// batches up to the last completed sync, and any prefix of the later ones. Once a disk fails, every write and sync returns an error
// until the node restarts. A full disk may stay full across restarts. A key range may become unreadable (disk_corruption.go), but a
// read never returns wrong bytes: the tests of node/disk/pebbledisk show that Pebble detects those. Reads and writes take time
// (disk_work.go).
//
// The stores also detect misuse: see memdisk.Content for SingleDelete, and store.usable.

// device is the disk that the stores of a node share.
type device struct {
	latency      time.Duration // mean of a sync
	stalledUntil time.Duration // until when syncs are slow
	failing      error         // what the next write or sync returns; nil is healthy
	repairTime   time.Duration // from the stop of a node because of that until its restart
	fullUntil    time.Duration // until when there is no space
	shortUntil   time.Duration // until when there is little space
	shortSince   time.Duration // since when
	shortOf      node.Space    // how little
}

// volume is a store of a node, through all crashes.
type volume struct {
	world       *World
	name        string
	device      *device
	late        bool             // writes of Sync become visible when they are durable, not when they are requested
	visible     *memdisk.Content // what reads see
	durable     *memdisk.Content // what a crash keeps at least
	pending     []write          // behind durable, in order
	lastWrite   uint64           // number of the last write
	lastVisible uint64           // number of the last write that is in visible
	syncedAt    time.Duration
	slowUntil   time.Duration // when the last sync of a stall completes
	corruption  *corruption   // nil if all can be read
	mirror      mirror        // nil unless the run is on real Pebble
}

type write struct {
	number uint64
	batch  *disk.Batch
}

// mirror is a second store with the same content, from which is read.
type mirror interface {
	disk.Reader
	apply(b *disk.Batch)
	snapshot() disk.Snapshot
	// restart is called after a crash with what survived; lost says that it is less than what was applied.
	restart(survived *memdisk.Content, lost bool)
	close()
}

func newVolume(w *World, name string, d *device, late bool, m mirror) *volume {
	return &volume{world: w, name: name, device: d, late: late, visible: memdisk.New(), durable: memdisk.New(), mirror: m}
}

// store is a volume as a shard sees it, in one boot. It implements disk.Store.
type store struct {
	volume  *volume
	process *process
	boot    uint64
	shard   int          // or ofNode
	post    func(func()) // runs completions, if it is not nil
}

// Apply implements disk.Store.
func (s *store) Apply(b *disk.Batch) error {
	if err := s.usable(); err != nil {
		s.process.noteDiskError(s.shard)
		return err
	}
	s.process.trace(engine.KindWrite, digest(b))
	s.volume.makeVisible(s.volume.add(b))
	return nil
}

// Sync implements disk.Store.
func (s *store) Sync(b *disk.Batch, done func(error)) {
	v, p := s.volume, s.process
	finish := func(err error) {
		p.event(s.shard, func() {
			if err != nil {
				p.noteDiskError(s.shard)
			}
			if s.post == nil {
				done(err)
				return
			}
			s.post(func() { done(err) })
		})
	}
	if err := s.usable(); err != nil {
		p.after(0, func() { finish(err) })
		return
	}
	p.trace(engine.KindSync, digest(b))
	if v == p.state && b.Len() > 0 {
		p.world.faults.seeSync(p, s.shard)
	}
	number := v.add(b)
	if !v.late {
		v.makeVisible(number)
	}
	p.afterUnpaused(v.delay(), func() {
		if err := s.usable(); err != nil {
			finish(err)
			return
		}
		v.makeDurable(number)
		p.trace(engine.KindSynced, number)
		finish(nil)
	})
}

// usable returns the error of a failed disk. It reports a replica that goes on after its node has crashed.
func (s *store) usable() error {
	if s.boot != s.process.boot || !s.process.alive {
		engine.Violate(model.NoSilentCorruption, "", "the %s was used after its node crashed", s.volume.name)
		return disk.ErrIO
	}
	if err := s.volume.device.failing; err != nil {
		s.process.sawDeviceError = true
		return err
	}
	return nil
}

func (s *store) reader() disk.Reader {
	if s.boot != s.process.boot {
		s.usable()
	}
	if s.volume.mirror != nil {
		return s.withCorruption(s.volume.mirror)
	}
	return s.withCorruption(s.volume.visible)
}

// Get implements disk.Reader.
func (s *store) Get(key []byte) ([]byte, error) { return s.reader().Get(key) }

// Scan implements disk.Reader.
func (s *store) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	return s.reader().Scan(lo, hi, f)
}

// Snapshot implements disk.Store.
func (s *store) Snapshot() disk.Snapshot {
	if s.volume.mirror != nil {
		return corruptSnapshot{s.volume.mirror.snapshot(), s}
	}
	return corruptSnapshot{s.volume.visible.Clone(), s}
}

func (v *volume) add(b *disk.Batch) (number uint64) {
	copied := new(disk.Batch)
	copied.Append(b)
	v.world.work.writes += b.Len()
	v.lastWrite++
	v.pending = append(v.pending, write{number: v.lastWrite, batch: copied})
	return v.lastWrite
}

// makeVisible makes the writes up to number visible.
func (v *volume) makeVisible(number uint64) {
	for v.lastVisible < number {
		w := &v.pending[v.lastVisible+1-v.pending[0].number]
		if err := v.visible.Write(w.batch); err != nil {
			v.world.differ(model.NoSilentCorruption, "", "%s: %v", v.name, err)
		}
		if v.mirror != nil {
			v.mirror.apply(w.batch)
		}
		v.lastVisible = w.number
	}
}

// delay draws how long a sync takes. Syncs of a volume complete in order.
func (v *volume) delay() time.Duration {
	w := v.world
	took := v.device.latency/4 + w.random.disk.Spread(v.device.latency)
	if v.device.stalledUntil > w.Now() {
		took = min(100*took, v.device.stalledUntil-w.Now()+took)
		v.slowUntil = max(v.syncedAt, w.Now()+took)
	}
	v.syncedAt = max(v.syncedAt, w.Now()+took)
	return v.syncedAt - w.Now()
}

// makeDurable makes the writes up to number durable.
func (v *volume) makeDurable(number uint64) {
	v.makeVisible(number)
	n := 0
	for n < len(v.pending) && v.pending[n].number <= number {
		_ = v.durable.Write(v.pending[n].batch) // makeVisible has checked it
		n++
	}
	v.pending = append(v.pending[:0], v.pending[n:]...)
}

// crash loses a part of what is not durable.
func (v *volume) crash() {
	r := v.world.random.disk
	keep := 0
	switch r.IntN(3) {
	case 0:
		keep = len(v.pending)
	case 1:
		keep = r.Between(0, len(v.pending))
	}
	lost := v.lastVisible > 0 && keep < len(v.pending) && v.lastVisible >= v.pending[keep].number
	if keep > 0 {
		v.makeDurable(v.pending[keep-1].number)
	}
	v.world.Trace.Hash(engine.KindCrash, 0, uint64(keep)<<32|uint64(len(v.pending)))
	if n := len(v.pending); n > 0 {
		v.world.Trace.Printf(0, "%s loses %d unsynced writes", v.name, n)
	}
	v.visible, v.pending, v.lastVisible, v.syncedAt = v.durable.Clone(), v.pending[:0], v.lastWrite, v.world.Now()
	if v.mirror != nil {
		v.mirror.restart(v.visible, lost)
	}
}

// digest is a hash of a batch's writes.
func digest(b *disk.Batch) uint64 {
	var d xxhash.Digest
	d.Reset()
	b.Each(func(kind disk.OpKind, key, value []byte) {
		d.Write([]byte{byte(kind), byte(len(key))})
		d.Write(key)
		d.Write(value)
	})
	return d.Sum64()
}

// restart makes the device healthy again, unless it is full.
func (d *device) restart(now time.Duration) {
	if d.fullUntil <= now {
		d.failing = nil
	}
}

// fail makes the device fail from now on.
func (d *device) fail(err error, repair time.Duration) {
	d.failing, d.repairTime = fmt.Errorf("injected: %w", err), repair
}

package simdisk

import (
	"fmt"
	"time"

	"sqsd/model/lists"
	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/disk/pebbledisk"
)

// Volume holds the data of one store across crashes.
//
// Invariant: Visible equals Durable plus the pending writes up to lastVisible.
type Volume struct {
	Visible    *memdisk.Content // what reads return
	Corruption *Corruption      // nil if all keys are readable

	disk        *Disk
	name        string
	base        *memdisk.Content // base plus synced is the durable data
	synced      []write          // the durable writes that base lacks, in order
	pending     []write          // the writes that are not durable yet, in order
	lastWrite   uint64           // the number of the latest write
	lastVisible uint64           // the number of the latest write in Visible
	syncedAt    time.Duration    // when the latest sync completes
	slowUntil   time.Duration    // when the last operation of a stall completes
	mirror      *pebbleMirror    // nil unless Env.Pebble is set
	segments    *segments        // nil for the state
	bodies      *linkedBodies    // nil for the log, and on a disk that cannot link
	openErr     error            // see Disk.LogError
}

type write struct {
	number uint64
	batch  *disk.Batch
}

func (d *Disk) newVolume(what string, role pebbledisk.Role) *Volume {
	v := &Volume{disk: d, name: fmt.Sprintf("%s of node %d", what, d.machine), Visible: memdisk.New(), base: memdisk.New()}
	if d.env.Pebble {
		v.mirror = newPebbleMirror(v.name, role)
	}
	return v
}

// Restore replaces the volume's data with a copy of c. The node must be down.
func (v *Volume) Restore(c *memdisk.Content) {
	v.Visible = c.Clone()
	v.base = c.Clone()
	v.synced = nil
	v.pending = nil
	v.lastVisible = v.lastWrite
	v.Corruption = nil
	v.openErr = nil

	if v.segments != nil {
		v.segments.reset()
	}
	if v.bodies != nil {
		v.bodies.reset()
	}
	if v.mirror != nil {
		v.mirror.restart(v.Visible, true)
	}
}

// Salvage returns a copy of the durable data without what is corrupt. Nothing is left of a log that does not open.
func (v *Volume) Salvage() *memdisk.Content {
	var lost disk.Batch
	if v.openErr != nil {
		return memdisk.New()
	} else if c := v.Corruption; c != nil {
		lost.DeleteRange(c.lo, c.hi)
	}

	rest := v.Durable().Clone()
	_ = rest.Write(&lost) // only a single delete can fail
	return rest
}

// Flush makes all writes durable, as closing the store does.
func (v *Volume) Flush() { v.makeDurable(v.lastWrite) }

// Tamper writes a batch durably, without the node's knowledge. The node must be down.
func (v *Volume) Tamper(b *disk.Batch) { v.makeDurable(v.add(b)) }

func (v *Volume) add(b *disk.Batch) (number uint64) {
	copied := new(disk.Batch)
	copied.Append(b)
	v.disk.env.Work.Writes += b.Len()
	if v.mayBeCold() {
		v.disk.cacheWrites(b)
	}

	v.lastWrite++
	v.pending = append(v.pending, write{number: v.lastWrite, batch: copied})
	return v.lastWrite
}

// makeVisible makes the writes up to number visible.
func (v *Volume) makeVisible(number uint64) {
	for v.lastVisible < number {
		w := &v.pending[v.lastVisible+1-v.pending[0].number]
		if err := v.Visible.Write(w.batch); err != nil {
			v.disk.env.Misused(fmt.Errorf("%s: %w", v.name, err))
		}
		if v.mirror != nil {
			v.mirror.apply(w.batch)
		}
		if v.bodies != nil {
			v.bodies.apply(*w)
		}
		v.lastVisible = w.number
	}
}

// delay draws how long a sync takes. Syncs of a volume complete in order.
func (v *Volume) delay() time.Duration {
	env := v.disk.env
	took := v.disk.latency/4 + env.Jitter(v.name).Spread(v.disk.latency)
	v.syncedAt = max(v.syncedAt, env.Now()+v.stalled(took))
	return v.syncedAt - env.Now()
}

// stalled prolongs an operation that begins during a stall.
func (v *Volume) stalled(took time.Duration) time.Duration {
	const maxSlowdown = 100
	if now := v.disk.env.Now(); v.disk.StalledUntil > now {
		took = min(maxSlowdown*took, v.disk.StalledUntil-now+took)
		took = max(took, v.disk.HungUntil-now)
		v.slowUntil = max(v.slowUntil, v.syncedAt, now+took)
	}
	return took
}

// makeDurable makes the writes up to number durable.
func (v *Volume) makeDurable(number uint64) {
	n := lists.Count(v.pending, func(w write) bool { return w.number <= number })

	if v.segments != nil {
		v.segments.must(v.segments.commit(v.pending[:n]))
	}
	v.keep(n)
}

// keep records that the first n pending writes are durable.
func (v *Volume) keep(n int) {
	if n == 0 {
		return
	}

	v.makeVisible(v.pending[n-1].number)
	if v.bodies != nil {
		v.bodies.keep(v.pending[n-1].number)
	}
	v.synced = append(v.synced, v.pending[:n]...)
	v.pending = append(v.pending[:0], v.pending[n:]...)

	const worthClone = 200 // writes; a clone makes Visible copy the tree nodes that it changes next
	if len(v.synced) >= worthClone && len(v.pending) == 0 {
		v.base = v.Visible.Clone()
		v.synced = v.synced[:0]
	}
}

// Durable returns what a crash is sure to keep. Few events need it, so it is brought up to date on demand.
func (v *Volume) Durable() *memdisk.Content {
	for _, w := range v.synced {
		_ = v.base.Write(w.batch) // makeVisible has checked it
	}
	v.synced = v.synced[:0]
	return v.base
}

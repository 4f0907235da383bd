package simdisk

import "sqsd/sim/internal/engine"

// Crash discards a random suffix of the unsynced writes of each volume.
func (d *Disk) Crash() {
	d.dropSnapshots()
	d.cache = cache{}
	d.readers = readers{}
	for _, v := range d.volumes() {
		v.crash()
	}
}

// Restart ends the faults that do not outlast a restart.
func (d *Disk) Restart() {
	for _, v := range d.volumes() {
		if v.Corruption != nil && !v.Corruption.Lasting {
			v.Corruption = nil
		}
	}
	if d.FullUntil <= d.env.Now() {
		d.Failing = nil
	}
}

// crash discards a random suffix of the pending writes.
func (v *Volume) crash() {
	r := v.disk.env.Jitter("crash of the " + v.name)
	keep := 0
	switch r.IntN(3) { // all, some or none, equally often
	case 0:
		keep = len(v.pending)
	case 1:
		keep = r.Between(0, len(v.pending))
	}
	if v.segments != nil {
		keep = v.segments.crash(v.pending[:keep])
	}

	lost := v.lastVisible > 0 && keep < len(v.pending) && v.lastVisible >= v.pending[keep].number
	v.keep(keep)

	v.disk.env.Trace.Hash(engine.KindCrash, 0, uint64(keep)<<32|uint64(len(v.pending)))
	if n := len(v.pending); n > 0 {
		v.disk.env.Trace.Printf(0, "%s loses %d unsynced writes", v.name, n)
	}

	v.Visible = v.Durable().Clone()
	v.pending = v.pending[:0]
	v.lastVisible = v.lastWrite
	v.syncedAt = v.disk.env.Now()
	if v.mirror != nil {
		v.mirror.restart(v.Visible, lost)
	}
	if v.bodies != nil {
		v.bodies.crash()
	}
}

// loseDirectoryPercent is the chance that a power cut discards the unsynced changes of the directory.
const loseDirectoryPercent = 50

// What a power cut does to an unsynced write, each equally likely, and the number of these cases.
const (
	writeLost = iota
	writeLosesEnd
	writeLosesStart
	writeGarbled
	writeKept
	writeFates
)

// cutPower keeps or discards the unsynced changes of the directory. Each unsynced write is kept, discarded, torn or garbled.
func (fs *files) cutPower(r engine.Random) {
	fs.loseNames(r)
	for _, name := range fs.sortedNames() {
		n := fs.names[name]
		for _, e := range n.dirty {
			switch at := r.Between(e.from, e.to-1); r.IntN(writeFates) {
			case writeLost:
				continue
			case writeLosesEnd:
				e.to = at
			case writeLosesStart:
				e.from = at
			case writeGarbled:
				n.data[at] ^= 1
			}
			n.synced = writeAt(n.synced, n.data[e.from:e.to], e.from)
		}
		n.data = append(n.data[:0], n.synced...)
		n.dirty = nil
	}
}

func (fs *files) loseNames(r engine.Random) {
	if r.Chance(loseDirectoryPercent) {
		fs.names = fs.syncedNames
	}
	fs.syncNames()
}

package simdisk

import (
	"time"

	"sqsd/node/disk"
	"sqsd/node/store"
)

// Model of cold reads: a message or an outbox entry is cached for CacheTime after it was written or read, and not across a restart. Any
// other read of one waits for the device. The model does not use the product's own idea of what is recent.
//
// Blind spots: all other records are always cached, and writes do not compete with reads for the device. Only package cold divides the
// budget for due work among shards, so the specification never sees that budget change between entries, or a move task back off.

// Device describes the speed of cold reads. With the zero value, everything is cached.
type Device struct {
	Latency time.Duration
	IOPS    int // 0 for no limit
}

const (
	// CacheTime is how long an unused record stays cached.
	CacheTime = 3 * time.Second
	// blockRecords is how many cold records of a scan share a device read.
	blockRecords = 16
)

// cache is the state of the model for one boot.
type cache struct {
	expires  map[string]time.Duration // by key
	nextSlot time.Duration            // when the IOPS limit allows another read
	metering bool                     // see Disk.Meter
}

// classOffset is the position of the class in a key of the state store, after its kind and keyspace: see keys.go in package queue.
var classOffset = len(store.GenerationPrefix(0, 0)) + 1 + 8

func holdsBody(key []byte) bool {
	return len(key) > classOffset && (key[classOffset] == 'm' || key[classOffset] == 'o')
}

func (v *Volume) mayBeCold() bool { return v == v.disk.State && v.disk.env.Device.Latency > 0 }

// touch caches a record, and reports whether it was cold.
func (d *Disk) touch(key []byte) (wasCold bool) {
	if !holdsBody(key) {
		return false
	}
	if d.cache.expires == nil {
		d.cache.expires = map[string]time.Duration{}
	}

	wasCold = d.cache.expires[string(key)] <= d.env.Now()
	d.cache.expires[string(key)] = d.env.Now() + CacheTime
	return wasCold
}

func (d *Disk) cacheWrites(b *disk.Batch) {
	b.Each(func(kind disk.OpKind, key, _ []byte) {
		if kind == disk.OpSet {
			d.touch(key)
		}
	})
}

// Meter runs do as one thread, and returns its work and how long it waits for the device. Only such reads use the cache, so that looking
// at a replica does not change the run.
func (d *Disk) Meter(do func()) (work Work, wait time.Duration) {
	before := d.env.Work
	d.cache.metering = true
	do()
	d.cache.metering = false

	work = d.env.Work.Since(before)
	return work, d.readDevice(work.DeviceReads)
}

// readDevice returns how long some consecutive device reads take.
func (d *Disk) readDevice(reads int) time.Duration {
	if reads == 0 {
		return 0
	}

	now := d.env.Now()
	device := d.env.Device
	n := time.Duration(reads)
	start := max(now, d.cache.nextSlot, d.ReadsHangUntil)
	if device.IOPS > 0 {
		d.cache.nextSlot = start + n*time.Second/time.Duration(device.IOPS)
	}
	return max(d.cache.nextSlot, start+d.State.stalled(n*device.Latency)) - now
}

// Observe runs reads that only the simulator needs. They take no time, leave the cache alone, and meet no corruption.
func (d *Disk) Observe(read func()) {
	d.observing = true
	read()
	d.observing = false
}

// coldReader counts the device reads.
type coldReader struct {
	disk.Reader
	disk *Disk
}

func (r coldReader) Get(key []byte) ([]byte, error) {
	value, err := r.Reader.Get(key)
	if err == nil && r.disk.touch(key) {
		r.disk.env.Work.DeviceReads++
	}
	return value, err
}

func (r coldReader) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	cold := 0
	err := r.Reader.Scan(lo, hi, func(key, value []byte) bool {
		if r.disk.touch(key) {
			cold++
		}
		return f(key, value)
	})
	r.disk.env.Work.DeviceReads += (cold + blockRecords - 1) / blockRecords
	return err
}

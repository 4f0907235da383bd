package disk

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Disk is a disk with a file system. Its contents persist while it is unmounted.
type Disk struct {
	size int64
	// slowness is how long each write and each sync takes.
	slowness atomic.Int64

	mu    sync.Mutex // guards the fields below and all files
	root  *file
	files uint64
	taken int64
}

// New returns an empty disk of the given size in bytes.
func New(size int64) *Disk {
	d := &Disk{size: size}
	d.root = d.create(0o755, true)
	return d
}

func (d *Disk) create(mode uint32, isDirectory bool) *file {
	d.files++
	return newFile(d.files, mode, isDirectory)
}

// SetLatency sets the latency of each later write and sync.
func (d *Disk) SetLatency(each time.Duration) { d.slowness.Store(int64(each)) }

func (d *Disk) wait() {
	if slow := d.slowness.Load(); slow > 0 {
		time.Sleep(time.Duration(slow))
	}
}

// SetFree consumes space, as another process would, until the given number of bytes is free. A negative number releases it.
func (d *Disk) SetFree(free int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.taken = 0
	if free >= 0 {
		d.taken = max(0, d.free()-free)
	}
}

// free returns the free space in bytes.
func (d *Disk) free() int64 { return max(0, d.size-d.taken-d.root.whole()) }

// whole returns the space that a file or a directory tree uses.
func (f *file) whole() int64 {
	sum := f.space()
	for _, entry := range f.entries {
		sum += entry.whole()
	}
	return sum
}

// LoseUnsynced simulates a power failure. The disk must not be mounted.
func (d *Disk) LoseUnsynced(random *rand.Rand) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.root.crash(random, map[*file]bool{})
}

func sorted(entries map[string]*file) []string { return slices.Sorted(maps.Keys(entries)) }

// Wipe erases the disk, which must not be mounted.
func (d *Disk) Wipe() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.root = d.create(0o755, true)
}

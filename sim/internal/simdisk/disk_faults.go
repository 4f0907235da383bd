package simdisk

import (
	"fmt"
	"time"

	"sqsd/node/disk/pebbledisk"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
)

// Env is shared by all disks of a run.
type Env struct {
	*engine.Engine
	// Seed derives the random streams of the logs' files.
	Seed uint64
	// Late makes the writes of a Sync visible when they are durable, rather than when they are requested.
	Late bool
	// Pebble serves all reads from real Pebble on an in-memory file system, except those of a state with linked bodies.
	Pebble bool
	// Device is the same for all disks.
	Device Device
	// Misused is called for a write that breaks the contract of disk.Store. The run continues.
	Misused func(error)
	// ReadDeleted, if set, is called when a background read gets a message that the live store has deleted.
	ReadDeleted func()
	// Work counts the reads and writes of all disks so far.
	Work Work
}

// Disk is the storage device of a machine. Faults set its exported fields.
type Disk struct {
	Log, State *Volume

	StalledUntil   time.Duration // syncs and cold reads are slow until then
	HungUntil      time.Duration // none of them completes before then; at most StalledUntil
	ReadsHangUntil time.Duration // no cold read starts before then
	SlowReadsUntil time.Duration // until then, each background read takes up to ReadDelay longer
	ReadDelay      time.Duration
	Failing        error         // writes and syncs return it, unless it is nil
	FullUntil      time.Duration // a restart before then does not clear Failing
	RepairTime     time.Duration // the downtime of a node that stops because of Failing

	// From LowSince to LowUntil the disk reports Low as its free space. That alone fails no write.
	Low                replica.Space
	LowSince, LowUntil time.Duration

	env     *Env
	machine topology.NodeID
	latency time.Duration

	snapshots map[*countedSnapshot]bool // the open ones
	cache     cache
	readers   readers
	observing bool // see Observe
}

// New returns an empty disk whose syncs take latency on average.
func New(env *Env, machine topology.NodeID, latency time.Duration) *Disk {
	d := &Disk{env: env, machine: machine, latency: latency}
	d.Log = d.newVolume("log", pebbledisk.Log)
	d.State = d.newVolume("state", pebbledisk.State)
	d.Log.segments = newSegments(d.Log)
	d.State.bodies = newLinkedBodies(d.State)
	d.snapshots = map[*countedSnapshot]bool{}
	return d
}

func (d *Disk) volumes() []*Volume { return []*Volume{d.Log, d.State} }

// Space returns the free space that the disk reports now.
func (d *Disk) Space() replica.Space {
	if d.LowUntil <= d.env.Now() {
		return replica.SpaceOK
	}
	return d.Low
}

// IsSlow reports whether the disk is stalled or reads slowly, or an operation that began meanwhile is still pending.
func (d *Disk) IsSlow() bool {
	return max(d.StalledUntil, d.SlowReadsUntil, d.Log.slowUntil, d.State.slowUntil) > d.env.Now()
}

// IsCorrupt reports whether a key range is unreadable.
func (d *Disk) IsCorrupt() bool { return d.Log.Corruption != nil || d.State.Corruption != nil }

// SyncedAt returns when the latest sync completes.
func (d *Disk) SyncedAt() time.Duration { return max(d.Log.syncedAt, d.State.syncedAt) }

// Fail makes all further writes and syncs fail.
func (d *Disk) Fail(err error, repair time.Duration) {
	d.Failing = fmt.Errorf("injected: %w", err)
	d.RepairTime = repair
}

// Close releases the real stores of a run on Pebble.
func (d *Disk) Close() {
	d.dropSnapshots()
	for _, v := range d.volumes() {
		if v.mirror != nil {
			v.mirror.close()
		}
	}
}

func (d *Disk) trace(k engine.Kind, payload uint64) { d.env.Trace.Hash(k, uint64(d.machine), payload) }

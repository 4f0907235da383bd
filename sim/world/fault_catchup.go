package world

import (
	"math"
	"time"

	"sqsd/node/replica"
	nodestore "sqsd/node/store"
	"sqsd/node/topology"
)

// Fault model of catch-ups: a machine's disk may have a capacity that a snapshot can fill, and one shard's catch-ups may be throttled.
// No run draws these faults: scenarios set them, and the checks of catch-ups read them here.

// diskLimit is the size of a machine's disk, on which only the state of one shard takes space.
type diskLimit struct {
	shard             int
	capacity, reserve uint64 // the capacity is 0 if the disk is unlimited
	wasEverSet        bool
}

// limitDisk leaves a machine no free space but the reserve, beside the current state of a shard.
func (p *process) limitDisk(shard int, reserve uint64) {
	p.diskLimit = diskLimit{shard: shard, capacity: p.stateBytes(shard) + reserve, reserve: reserve, wasEverSet: true}
}

func (p *process) stateBytes(shard int) uint64 {
	return nodeDisk{p}.StateSizeOf(nodestore.StateRange(topology.ShardID(shard)))
}

// diskSpace implements daemon.Config.DiskSpace.
func (p *process) diskSpace() (free, reserve uint64) {
	switch limit := p.diskLimit; {
	case p.disk.Space() == replica.SpaceFull:
		return 0, 0
	case p.disk.Space() == replica.SpaceLow:
		return math.MaxInt64 - 1, math.MaxInt64
	case limit.capacity > 0:
		return limit.capacity - min(limit.capacity, p.stateBytes(limit.shard)), limit.reserve
	}
	return math.MaxInt64, 0
}

// catchUpThrottle replaces --move-rate in one shard.
type catchUpThrottle struct {
	shard       int
	pause       func(bytes int) time.Duration // nil while the usual rate applies
	pausedUntil time.Duration                 // the end of the latest pause; 0 before the first
}

// wrapThrottle wraps a replica's replica.Config.Throttle.
func (w *World) wrapThrottle(shard int, usual func(int) time.Duration) func(int) time.Duration {
	return func(bytes int) time.Duration {
		t := &w.throttle
		if t.pause == nil || t.shard != shard {
			return usual(bytes)
		}
		pause := t.pause(bytes)
		t.pausedUntil = max(t.pausedUntil, w.Now()+pause)
		return pause
	}
}

// hasSlowed reports whether the throttle has paused a shard's catch-ups since an instant.
func (t *catchUpThrottle) hasSlowed(shard int, since time.Duration) bool {
	return t.shard == shard && t.pausedUntil > max(0, since)
}

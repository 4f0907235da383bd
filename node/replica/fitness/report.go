package fitness

import (
	"time"

	"sqsd/node/codec"
)

// Resource is a part of a node that can be slow. The values are part of the wire format.
type Resource uint8

// A stalled process delays its syncs and pings too, so the first slow resource in this order is the cause.
const (
	Process Resource = iota // delay: the mean lateness of timers; load: microseconds of CPU time
	Disk                    // delay: the mean time of a log sync; load: bytes of the log
	Network                 // delay: the shortest round trip to a quorum; load: bytes to and from peers
	resources
)

// slowFactor is how many times a peer's delay a node must exceed, besides the margin.
const slowFactor = 4

var thresholds = [resources]struct {
	name   string
	margin time.Duration // a smaller difference is not worth a transfer
	light  uint64        // a lower load per second explains no delay
}{
	Process: {"process", 20 * time.Millisecond, 200_000},
	Disk:    {"disk", 25 * time.Millisecond, 4 << 20},
	Network: {"network", 40 * time.Millisecond, 1 << 20},
}

// String returns the name that logs, metrics and the status use.
func (r Resource) String() string { return thresholds[r].name }

// exceeds reports whether a delay is much longer than the usual one.
func (r Resource) exceeds(delay, usual time.Duration) bool {
	return delay > slowFactor*usual+thresholds[r].margin
}

// reading is the state of one resource over a period.
type reading struct {
	delay time.Duration // 0 if it was not measured
	load  uint64        // per second
}

type readings [resources]reading

// lagsBehind reports whether a resource is much slower than a peer's, and load does not explain that. A busy process delays every
// measurement.
func (own *readings) lagsBehind(peer *readings, r Resource) bool {
	busier := func(r Resource) bool { return own[r].load > max(thresholds[r].light, peer[r].load+peer[r].load/4) }
	return r.exceeds(own[r].delay, peer.usual(r)) && !busier(r) && !busier(Process)
}

// usual returns the delay that other nodes compare theirs with. A node's stalls delay the round trips to it.
func (own *readings) usual(r Resource) time.Duration {
	if r == Network {
		return max(own[r].delay, own[Process].delay)
	}
	return own[r].delay
}

// Report is what a node tells its peers about itself.
type Report struct {
	Slow  bool
	Cause Resource // only if Slow
	worst readings // of the recent rounds
}

// Code implements codec.Record.
func (r *Report) Code(c *codec.Coder) {
	c.Bool(&r.Slow)
	c.Byte((*byte)(&r.Cause))
	if r.Cause >= resources {
		c.Fail(codec.ErrNumber)
	}
	for i := range r.worst {
		c.Int((*int64)(&r.worst[i].delay))
		c.Uint(&r.worst[i].load)
	}
}

package node

import (
	"slices"
	"time"

	"sqsd/node/topology"
	"sqsd/wire"
)

// replicaClock counts raft ticks and generates the timestamps that a leader puts on entries.
//
// A leader's time is cluster time (cluster_time.go), except that it never goes back. A node does not lead if it knows the clocks of a
// quorum and its own is more than MaxSkew from their median.
type replicaClock struct {
	ticks    uint64
	nextTick time.Duration
	opened   time.Duration // when the replica was opened

	// base and at anchor the leader's time, which is base + (elapsed - at).
	base wire.Time
	at   time.Duration

	// own is ownOffset at the last tick. If that has changed since, the wall clock has jumped.
	own time.Duration
	// skewed is true if, at the last tick, the wall clock was more than MaxSkew from the median.
	skewed bool

	buffer []time.Duration // scratch space for offsets
}

func (r *Replica) startClock() {
	c := &r.clock
	c.own, c.opened = r.ownOffset(), r.elapsed()
	c.nextTick = c.opened
	r.tickClusterTime()
	// Ticks count from the clock's origin, so that a simulated uptime ages them too. All periodic pings are due at the first one.
	c.ticks = uint64(c.opened/r.cfg.Tick) / ownPingTicks * ownPingTicks
	r.env.Clock.WakeAt(c.nextTick)
}

// startLeadership initializes the leader's time.
func (c *replicaClock) startLeadership(r *Replica) { c.base, c.at = r.clusterNow(), r.elapsed() }

// now returns the leader's time, which is the timestamp of the next entry. It is never behind queue time.
func (r *Replica) now() wire.Time {
	c := &r.clock
	confirmed, elapsed := r.clusterNow(), r.elapsed()
	t := c.base + timeOf(elapsed-c.at)
	if confirmed >= t-timeOf(r.cfg.MaxSkew) {
		t = confirmed
		c.base, c.at = confirmed, elapsed
	}
	latest := r.machine.Now()
	// If queue time is far ahead, continue from there: waiting for the clock to catch up would stall every timer.
	if latest-t > timeOf(2*r.cfg.MaxSkew) {
		c.base, c.at = latest, elapsed
	}
	return max(t, latest)
}

// checkWallClock detects a jump of this node's wall clock. Peer offsets are relative to the monotonic clock, so they remain valid.
func (r *Replica) checkWallClock() {
	c := &r.clock
	moved := r.ownOffset() - c.own
	c.own += moved
	if moved.Abs() > r.cfg.MaxSkew/2 {
		r.probe(ProbeWallClockSet)
		r.env.Host.Logf(r.cfg.Shard, "the wall clock jumped by %v", moved)
		r.pingPeers()
	}
}

// offsets returns how far the recently measured clocks of some nodes are ahead of this node's, in ascending order. own is a reading of
// ownOffset. The slice is valid until the next call.
func (c *replicaClock) offsets(r *Replica, nodes []NodeID, own time.Duration) []time.Duration {
	offsets, now := c.buffer[:0], r.elapsed()
	for _, id := range nodes {
		if id == r.cfg.Node {
			offsets = append(offsets, 0)
		} else if p := r.env.Clocks.Clock(id); p.at != 0 && now-p.at <= freshTicks*r.cfg.Tick {
			offsets = append(offsets, p.offset-own)
		}
	}
	slices.Sort(offsets)
	c.buffer = offsets
	return offsets
}

// skew returns how far this node's clock is ahead of the median of the known clocks, and whether those form a majority of the voters. With
// an even number of clocks, it uses the median nearer to this node's clock.
func (c *replicaClock) skew(r *Replica) (ahead time.Duration, majority bool) {
	offsets := c.offsets(r, r.members.Voters, r.ownOffset())
	n := len(offsets)
	if n == 0 {
		return 0, false
	}
	low, high := -offsets[n/2], -offsets[(n-1)/2]
	ahead = low
	if high.Abs() < low.Abs() {
		ahead = high
	}
	return ahead, n >= topology.Quorum(len(r.members.Voters))
}

// mayLead reports whether this node's clock allows it to remain leader. Unlike mayCampaign, it tolerates missing measurements.
func (c *replicaClock) mayLead(r *Replica) bool {
	ahead, majority := c.skew(r)
	return !majority || ahead.Abs() <= r.cfg.MaxSkew
}

// mayCampaign reports whether this node's clock allows it to become leader: it must know cluster time and a quorum's clocks, and be within
// MaxSkew of their median.
func (c *replicaClock) mayCampaign(r *Replica) bool {
	ahead, majority := c.skew(r)
	return r.clusterNow() != 0 && majority && ahead.Abs() <= r.cfg.MaxSkew
}

// reportedSkew returns how far this node's clock is ahead of the median. Cluster time shows that even if two clocks disagree.
func (r *Replica) reportedSkew() time.Duration {
	if c := &r.clusterTime; c.witnessed && (c.own-c.offset).Abs() > r.cfg.MaxSkew {
		return c.own - c.offset
	}
	ahead, _ := r.clock.skew(r)
	return ahead
}

package node

import (
	"slices"
	"time"

	"sqsd/node/topology"
	"sqsd/wire"
)

// replicaClock counts raft ticks and generates the timestamps that a leader puts on entries.
//
// A leader's time starts from its wall clock (see startLeadership) and then advances with the monotonic clock. It picks up small
// corrections of the wall clock, but only some jumps (see followsWallClock). A node does not lead if it knows the clocks of a quorum and
// its own is more than MaxSkew from their median.
type replicaClock struct {
	ticks    uint64
	nextTick time.Duration
	opened   time.Duration // when the replica was opened

	// base and at anchor the leader's time, which is base + (elapsed - at).
	base wire.Time
	at   time.Duration

	// wall and wallAt are the wall and monotonic readings at the last tick. If the two clocks have since advanced by different amounts, the
	// wall clock has jumped.
	wall   wire.Time
	wallAt time.Duration
	// lastGood and lastGoodAt are the readings at the last tick at which skewed was false.
	lastGood   wire.Time
	lastGoodAt time.Duration
	// skewed is true if, at the last tick, the wall clock was unverified or more than MaxSkew from the median.
	skewed bool
	// unverified is true if the wall clock jumped while this node was not the leader. The node must not lead until it has checked its clock
	// against a quorum.
	unverified bool

	buffer []time.Duration // scratch space for offsets
}

func (r *Replica) startClock() {
	c := &r.clock
	c.wall, c.wallAt = r.env.Clock.Now(), r.elapsed()
	c.lastGood, c.lastGoodAt = c.wall, c.wallAt
	c.nextTick, c.opened = c.wallAt, c.wallAt
	r.env.Clock.WakeAt(c.nextTick)
}

// startLeadership initializes the leader's time from the wall clock if a quorum agrees with it. Otherwise it uses the last good reading,
// because the clock may have jumped since, even during the election.
func (c *replicaClock) startLeadership(r *Replica) {
	c.base, c.at = c.lastGood, c.lastGoodAt
	if c.agreesWithQuorum(r) {
		c.base, c.at = r.env.Clock.Now(), r.elapsed()
	}
}

// now returns the leader's time, which is the timestamp of the next entry. It is never behind queue time.
func (r *Replica) now() wire.Time {
	c := &r.clock
	elapsed, wall := r.elapsed(), r.env.Clock.Now()
	t := c.base + wire.Time((elapsed-c.at)/time.Millisecond)
	if r.followsWallClock(time.Duration(wall-t) * time.Millisecond) {
		t = wall
		c.base, c.at = wall, elapsed
	}
	latest := r.machine.Now()
	// If queue time is far ahead, continue from there: waiting for the clock to catch up would stall every timer.
	if time.Duration(latest-t)*time.Millisecond > 2*r.cfg.MaxSkew {
		c.base, c.at = latest, elapsed
	}
	return max(t, latest)
}

const (
	// startupGrace is the period after a start in which any forward jump is plausible, because clocks may still be synchronizing.
	startupGrace = 10 * time.Minute
	// maxSuspend is the longest forward jump that is attributed to a machine suspend. It is shorter than the default retention period.
	maxSuspend = 3 * 24 * time.Hour
)

// followsWallClock reports whether the leader's time should adopt the wall clock, which is ahead of it by the given amount. Corrections
// within MaxSkew are adopted. A larger forward jump is adopted only if a quorum shares it and it has a plausible cause: a suspend, which
// can stop the monotonic clock, or clock synchronization after a start. Any other jump is ignored, because it could expire messages
// irreversibly.
func (r *Replica) followsWallClock(ahead time.Duration) bool {
	if ahead.Abs() <= r.cfg.MaxSkew {
		return !r.clock.skewed
	}
	return ahead > 0 && (ahead <= maxSuspend || r.elapsed()-r.clock.opened <= startupGrace) && r.clock.agreesWithQuorum(r)
}

// checkWallClock detects a jump of this node's wall clock. Peer offsets are relative to the monotonic clock, so they remain valid.
func (r *Replica) checkWallClock() {
	c := &r.clock
	wall, at := r.env.Clock.Now(), r.elapsed()
	moved := time.Duration(wall-c.wall)*time.Millisecond - (at - c.wallAt)
	c.wall, c.wallAt = wall, at
	if moved.Abs() > r.cfg.MaxSkew/2 {
		r.probe(ProbeWallClockSet)
		r.env.Host.Logf(r.cfg.Shard, "the wall clock jumped by %v", moved)
		c.unverified = c.unverified || !r.lead.leading
		r.pingPeers()
	}
}

// offsets returns how far each recently measured voter's clock is ahead of this node's, in ascending order. If this node is a voter, its
// own offset of 0 is included. The slice is valid until the next call.
func (c *replicaClock) offsets(r *Replica) []time.Duration {
	offsets, now, own := c.buffer[:0], r.elapsed(), r.ownOffset()
	for _, id := range r.members.Voters {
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
	offsets := c.offsets(r)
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

// agreesWithQuorum reports whether a quorum of the voters' clocks is within MaxSkew of this node's.
func (c *replicaClock) agreesWithQuorum(r *Replica) bool {
	near := 0
	for _, offset := range c.offsets(r) {
		if offset.Abs() <= r.cfg.MaxSkew {
			near++
		}
	}
	return near >= topology.Quorum(len(r.members.Voters))
}

// mayLead reports whether this node's clock allows it to remain leader. Unlike mayCampaign, it tolerates missing measurements, unless the
// clock is unverified.
func (c *replicaClock) mayLead(r *Replica) bool {
	if c.unverified {
		c.unverified = !c.mayCampaign(r)
		return !c.unverified
	}
	ahead, majority := c.skew(r)
	return !majority || ahead.Abs() <= r.cfg.MaxSkew
}

// mayCampaign reports whether this node's clock allows it to become leader: it must know a quorum's clocks, and be within MaxSkew of their
// median.
func (c *replicaClock) mayCampaign(r *Replica) bool {
	ahead, majority := c.skew(r)
	return majority && ahead.Abs() <= r.cfg.MaxSkew
}

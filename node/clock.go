package node

import (
	"slices"
	"time"

	"sqsd/node/topology"
	"sqsd/wire"
)

// replicaClock counts raft's ticks and makes the time that a leader stamps on entries.
//
// A leader's time starts from its wall clock; see startLeadership. From there it runs on the monotonic clock. It also follows the wall
// clock, so that small corrections arrive; see follows. A node whose wall clock is further than MaxSkew from the median of a majority's
// clocks does not lead.
type replicaClock struct {
	ticks    uint64
	nextTick time.Duration
	opened   time.Duration // when the replica was

	base wire.Time     // the leader's time
	at   time.Duration // at this reading of the monotonic clock

	// wall and wallAt are the readings of both clocks at the last tick. If the two have moved differently since, the wall
	// clock has been set.
	wall   wire.Time
	wallAt time.Duration
	// lastRight and lastRightAt are the readings at the last tick at which the clock was not wrong.
	lastRight   wire.Time
	lastRightAt time.Duration
	// wrong says that the clock was found further than MaxSkew from the others' at the last tick.
	wrong bool
	// unverified says that the wall clock was set while this node did not lead. Then the node must not lead before a majority
	// has shown that its clock is right.
	unverified bool

	buffer []time.Duration // of offsets
}

func (r *Replica) startClock() {
	c := &r.clock
	c.wall, c.wallAt = r.env.Clock.Now(), r.elapsed()
	c.lastRight, c.lastRightAt = c.wall, c.wallAt
	c.nextTick, c.opened = c.wallAt, c.wallAt
	r.env.Clock.WakeAt(c.nextTick)
}

// startLeadership makes the leader's time start from the wall clock if a majority agrees with it, and else from its last reading that was
// right: the clock may have been set since, even during the election.
func (c *replicaClock) startLeadership(r *Replica) {
	c.base, c.at = c.lastRight, c.lastRightAt
	if c.agreesWithQuorum(r) {
		c.base, c.at = r.env.Clock.Now(), r.elapsed()
	}
}

// now is the leader's time, for the stamp of the next entry.
func (r *Replica) now() wire.Time {
	c := &r.clock
	elapsed, wall := r.elapsed(), r.env.Clock.Now()
	t := c.base + wire.Time((elapsed-c.at)/time.Millisecond)
	if r.follows(time.Duration(wall-t) * time.Millisecond) {
		t = wall
		c.base, c.at = wall, elapsed
	}
	latest := r.machine.Now()
	if time.Duration(latest-t)*time.Millisecond > 2*r.cfg.MaxSkew { // so long nobody shall wait for the clock to catch up
		c.base, c.at = latest, elapsed
	}
	return max(t, latest)
}

const (
	// justStarted is how long after their start nodes may find out what time it is.
	justStarted = 10 * time.Minute
	// longSleep is how long machines sleep at most. Messages are kept for longer, unless their queue says otherwise.
	longSleep = 3 * 24 * time.Hour
)

// follows says whether a leader's time follows its wall clock, which is ahead of it by so much. Small corrections arrive. If a majority of
// the wall clocks has gone ahead by more, the machines have slept, where that stops the monotonic clock, or their clocks were set right
// after the start. Anything else is taken for a mistake: messages whose time would be over could not be brought back.
func (r *Replica) follows(ahead time.Duration) bool {
	if ahead.Abs() <= r.cfg.MaxSkew {
		return !r.clock.wrong
	}
	return ahead > 0 && (ahead <= longSleep || r.elapsed()-r.clock.opened <= justStarted) && r.clock.agreesWithQuorum(r)
}

// checkWallClock notices that this node's wall clock has been set. The measurements of the peers' clocks stay valid.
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

// offsets returns how far the voters' clocks are ahead of this node's, in rising order, as far as there are fresh
// measurements. If this node is a voter its own offset, 0, is among them. They are valid until the next call.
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

// skew is how far this node's clock is ahead of the median of the known clocks. An even number of clocks has two medians; the
// one nearer to this node's clock counts. majority says whether a majority of the voters' clocks is known.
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

// agreesWithQuorum says whether a majority of the wall clocks says the same as this node's.
func (c *replicaClock) agreesWithQuorum(r *Replica) bool {
	near := 0
	for _, offset := range c.offsets(r) {
		if offset.Abs() <= r.cfg.MaxSkew {
			near++
		}
	}
	return near >= topology.Quorum(len(r.members.Voters))
}

// mayLead says whether this node may go on leading: its clock is not known to be wrong.
func (c *replicaClock) mayLead(r *Replica) bool {
	if c.unverified {
		c.unverified = !c.mayCampaign(r)
		return !c.unverified
	}
	ahead, majority := c.skew(r)
	return !majority || ahead.Abs() <= r.cfg.MaxSkew
}

// mayCampaign says whether this node may become leader: a majority of clocks is known, and its own is near their median.
func (c *replicaClock) mayCampaign(r *Replica) bool {
	ahead, majority := c.skew(r)
	return majority && ahead.Abs() <= r.cfg.MaxSkew
}

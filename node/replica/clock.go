package replica

import (
	"time"

	"sqsd/node/queue"
	"sqsd/node/replica/clocks"
	"sqsd/node/topology"
	"sqsd/wire"
)

// replicaClock counts raft ticks and generates the timestamps that a leader puts on entries.
//
// A leader's time is cluster time (clock_cluster.go), except that it never goes back. It does not depend on
// the local wall clock being right, so a node with a wrong one may lead.
type replicaClock struct {
	ticks       uint64        // increases by one with each tick that runs; missed and skipped ticks do not count
	nextTick    time.Duration // when the next tick is due, unless the replica is idle; see tickAt
	opened      time.Duration // when the replica was opened
	ledSince    time.Duration // when it last became leader
	holdFrom    time.Duration // when it last waited for a format that can record the operator's hold; see clocks.Shard
	stampedTerm uint64        // the term of its latest own entry that is applied

	// base and at anchor the leader's time, which is base + (elapsed - at).
	base wire.Time
	at   time.Duration
	// adopted is the latest time that the leader has taken from another shard; see adoptLead.
	adopted wire.Time

	// own is ownOffset at the last tick. If that has changed since, the wall clock has jumped.
	own time.Duration
}

func (r *Replica) startClock() {
	c := &r.clock
	c.own = r.ownOffset()
	c.opened = r.elapsed()
	c.nextTick = c.opened
	r.tickClusterTime()

	// Ticks count from the clock's origin, so that a simulated uptime ages them too. All periodic pings are due at the first one.
	c.ticks = uint64(c.opened/r.cfg.Tick) / ownPingTicks * ownPingTicks
	r.env.Clock.WakeAt(c.nextTick)
}

// tick counts a tick. Ticks missed during a process pause are coalesced into one, or raft would mistake the pause for a leader failure.
// Ticks are aligned across the node's replicas, so that an idle node wakes once and its frames to each peer are batched.
func (c *replicaClock) tick(now, interval time.Duration) {
	c.nextTick = now - now%interval + interval
	c.ticks++
}

// awaitFormat delays the start of an operator's hold while the shard's format cannot record the hold. No entry expires messages meanwhile.
func (c *replicaClock) awaitFormat(now time.Duration) { c.holdFrom = now }

// noteOwnEntry records that an entry with this replica's timestamp was applied.
func (c *replicaClock) noteOwnEntry(term uint64) { c.stampedTerm = term }

// startLeadership initializes the leader's time.
func (c *replicaClock) startLeadership(r *Replica) {
	c.base, c.at = r.clusterNow(), r.elapsed()
	c.ledSince = c.at
}

// now returns the leader's time, which is the timestamp of the next entry. It is never behind queue time.
func (r *Replica) now() wire.Time {
	c := &r.clock
	confirmed := r.clusterNow()
	elapsed := r.elapsed()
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

// adoptLead moves the leader's time to that of a queue which arrives from a shard whose time is far ahead. The queue would otherwise stay
// frozen until this shard reaches that time. The next entry's expiry deferral records the lead, so no message expires early.
func (r *Replica) adoptLead(req wire.Request) {
	chunk, ok := req.(*queue.IngestCommand)
	if ok && !chunk.IsPrecopy() && chunk.Since-r.now() > timeOf(clocks.Agreement) {
		r.clock.base, r.clock.at = chunk.Since, r.elapsed()
		r.clock.adopted = chunk.Since
	}
}

// checkWallClock detects a jump of this node's wall clock. Peer offsets are relative to the monotonic clock, so they remain valid.
func (r *Replica) checkWallClock() {
	c := &r.clock
	moved := r.ownOffset() - c.own
	c.own += moved
	if moved.Abs() > r.cfg.MaxSkew/2 {
		r.probe(ProbeWallClockSet)
		r.env.Host.Logf(r.cfg.Shard, "the wall clock jumped by %v", moved)
		r.pingVoters(func(topology.NodeID) bool { return true })
	}
}

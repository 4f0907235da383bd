package node

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/task"
	"sqsd/node/topology"
	"sqsd/wire"
)

// clusterTime is the time of day that a majority of the readable clocks has confirmed. Between confirmations it runs on the monotonic
// clock, so a wall clock that goes wrong does not affect it.
//
// A replica that has had no confirmation since it was opened does not lead. If two clocks disagree, neither is safe: the later one expires
// stored messages, and the earlier one stamps messages that expire when it is corrected. Only a sole voter that can read no other clock
// assumes that its own is right, and reprieve.go limits the harm if it is not.
type clusterTime struct {
	known     bool
	witnessed bool          // another node's clock has taken part in a confirmation
	offset    time.Duration // cluster time minus the monotonic clock
	own       time.Duration // ownOffset at the latest comparison

	// witnesses are the nodes whose clocks are compared: the voters, and all known nodes if those are too few to outvote one clock.
	witnesses []NodeID
	aloneAt   time.Duration // when a sole voter stops waiting for other clocks
	settledAt time.Duration // the latest confirmation
	warned    bool

	assumedAt wire.Time      // the first cluster time, if no other clock confirmed it; otherwise 0
	steppedAt wire.Time      // cluster time just after its latest large step forward; 0 if there was none
	inherited queue.Reprieve // from the node's other replicas
}

const (
	// minWitnesses is the number of clocks whose median is right if one is wrong.
	minWitnesses = 3
	// syncGrace is how long NTP may take to correct a clock.
	syncGrace = queue.ExpiryHold
	// maxSuspend is the longest forward jump that is attributed to a machine suspend. It is shorter than the default retention period.
	maxSuspend = 3 * 24 * time.Hour
	// readingError is how far two readings of ownOffset can differ through rounding.
	readingError = 2 * time.Millisecond
)

// clusterNow returns cluster time, or 0 if it is unknown.
func (r *Replica) clusterNow() wire.Time {
	c, wall, elapsed := &r.clusterTime, r.env.Clock.Now(), r.elapsed()
	if !c.known || (durationOf(wall)-elapsed-c.own).Abs() > readingError {
		r.compareClocks(durationOf(wall) - elapsed)
	}
	if !c.known {
		return 0
	}
	return wall + timeOf(c.offset-c.own)
}

func durationOf(t wire.Time) time.Duration { return time.Duration(t) * time.Millisecond }
func timeOf(d time.Duration) wire.Time     { return wire.Time(d.Milliseconds()) }

// tickClusterTime keeps cluster time confirmed. It is called when the replica opens, and at every tick.
func (r *Replica) tickClusterTime() {
	c := &r.clusterTime
	c.witnesses = append(append(c.witnesses[:0], r.cfg.Node), r.members.Voters...)
	if (len(r.members.Voters) < minWitnesses || r.isOutside()) && r.cfg.KnownNodes != nil {
		c.witnesses = append(c.witnesses, r.cfg.KnownNodes()...)
	}
	slices.Sort(c.witnesses)
	if c.witnesses = slices.Compact(c.witnesses); len(c.witnesses) > 1 && r.clock.ticks == 0 {
		c.aloneAt = r.elapsed() + r.electionTimeout()
	}
	r.compareClocks(r.ownOffset())
	c.inherited = r.cfg.Time.mergeReprieve(r.machine.Reprieve())
}

// pingWitnesses measures the clocks of the witnesses that are not voters, unless another replica does.
func (r *Replica) pingWitnesses() {
	votes := r.members.IsVoter(r.cfg.Node) && !r.changes.toldRemoved
	if !votes && !r.seeksTimeForNode() || r.clusterTime.known && r.clock.ticks%pingTicks != 1 {
		return
	}
	for _, p := range r.clusterTime.witnesses {
		isCovered := p == r.cfg.Node || votes && r.members.IsVoter(p)
		if at := r.env.Clocks.Clock(p).at; !isCovered && (at == 0 || r.elapsed()-at > pingTicks*r.cfg.Tick) {
			r.ping(p)
		}
	}
}

// seeksTimeForNode reports whether this replica must confirm the time even if it is not a member, because a node without replicas checks
// signatures too. Shard 0 is open on every node.
func (r *Replica) seeksTimeForNode() bool {
	return r.cfg.Shard == 0 && r.cfg.Time != nil && !r.cfg.Time.IsConfirmed()
}

// compareClocks updates cluster time if the witnesses' clocks confirm one. own is a reading of ownOffset.
func (r *Replica) compareClocks(own time.Duration) {
	c := &r.clusterTime
	c.own = own
	offsets := r.clock.offsets(r, c.witnesses, own)
	n := len(offsets)
	if n > 1 || !r.members.IsOnly(r.cfg.Node) {
		c.aloneAt = r.elapsed() + r.electionTimeout()
	}
	switch low, high := offsets[(n-1)/2], offsets[n/2]; {
	case n < topology.Quorum(len(r.members.Voters)):
	case n == 1:
		if r.elapsed() >= c.aloneAt && (!c.witnessed || len(c.witnesses) == 1) {
			r.setClusterTime(own)
		}
	case high-low > r.cfg.MaxSkew:
		r.warnOfDisagreement(high - low)
	case max(low.Abs(), high.Abs()) <= r.cfg.MaxSkew: // the local clock has no measurement error
		c.witnessed = true
		r.setClusterTime(own)
	default:
		c.witnessed = true
		r.setClusterTime(own + low)
	}
}

// setClusterTime adopts a confirmed offset from the monotonic clock.
func (r *Replica) setClusterTime(offset time.Duration) {
	c, elapsed := &r.clusterTime, r.elapsed()
	if shared := r.cfg.Time; shared != nil {
		if c.witnessed {
			shared.offset.Store(int64(offset))
		}
		shared.confirmed.Store(true)
	}
	switch step := offset - c.offset; {
	case !c.known && !c.witnessed:
		c.assumedAt = timeOf(offset + elapsed)
	case !c.known || step <= largeStep:
	case !r.followsJump(step):
		return
	default:
		c.steppedAt = timeOf(offset + elapsed)
	}
	c.known, c.offset, c.settledAt = true, offset, elapsed
}

// followsJump reports whether to follow a forward jump that all the clocks have made. Queue time can never return from it, so it needs a
// plausible cause, which is a suspend or the synchronization after a start, or it must have lasted.
func (r *Replica) followsJump(step time.Duration) bool {
	lasted := r.elapsed()-r.clusterTime.settledAt > syncGrace && r.applied.Format >= codec.FormatReprieve
	return step <= maxSuspend || r.elapsed()-r.clock.opened <= syncGrace || lasted
}

// warnOfDisagreement logs once that the shard is waiting for another clock.
func (r *Replica) warnOfDisagreement(by time.Duration) {
	if c := &r.clusterTime; !c.warned && r.clockDispute() > 0 && r.elapsed()-r.clock.opened > 2*r.electionTimeout() {
		c.warned = true
		r.env.Host.Warnf(r.cfg.Shard, "waiting for a confirmed time, because the clocks of the reachable nodes differ by %v: "+
			"correct the wrong clock, or start another node", by.Round(time.Millisecond))
	}
}

// clockDispute returns the disagreement between clocks that keeps this voter from serving a shard without another leader, or 0.
func (r *Replica) clockDispute() time.Duration {
	if r.clusterTime.known || !r.members.IsVoter(r.cfg.Node) || r.lead.leader != 0 && !r.lead.leading {
		return 0
	}
	offsets := r.clock.offsets(r, r.clusterTime.witnesses, r.ownOffset())
	if by := offsets[len(offsets)/2] - offsets[(len(offsets)-1)/2]; by > r.cfg.MaxSkew {
		return by
	}
	return 0
}

// SharedTime gives cluster time to code outside the replicas, so that a wrong clock revives no expired key or policy statement. The zero
// value is ready, and it is safe for concurrent use.
type SharedTime struct {
	offset    atomic.Int64 // see clusterTime.offset; 0 if there is only the local clock
	confirmed atomic.Bool

	mu                  sync.Mutex
	heldAt, restartedAt wire.Time // the latest of any local replica's reprieve
}

// IsConfirmed reports whether any replica has known cluster time since the node started. Until then, Now is the local clock.
func (s *SharedTime) IsConfirmed() bool { return s.confirmed.Load() }

// Now returns the wall clock, or cluster time if that differs by more than a second. rt must have the replicas' monotonic clock.
func (s *SharedTime) Now(rt task.Runtime) time.Time {
	wall, offset := rt.Now(), s.offset.Load()
	if confirmed := time.Unix(0, offset).Add(rt.Elapsed()); offset != 0 && confirmed.Sub(wall).Abs() > time.Second {
		return confirmed
	}
	return wall
}

package replica

import (
	"slices"
	"time"

	"sqsd/node/replica/clocks"
	"sqsd/node/topology"
	"sqsd/wire"
)

// timeKeeper is a replica's part in keeping cluster time.
type timeKeeper struct {
	*clocks.SharedTime
	soleSince time.Duration // since when the replica has been its shard's only voter, if it is
	nextPing  time.Duration // when pingOtherNodes is next due
	warned    bool          // a dispute between clocks was logged
}

// readingError is how far two readings of ownOffset can differ through rounding.
const readingError = 2 * time.Millisecond

// clusterNow returns cluster time, or 0 if it is unknown.
func (r *Replica) clusterNow() wire.Time {
	t := r.time.Get()
	wall := r.env.Clock.Now()
	elapsed := r.elapsed()
	if t.Source == clocks.Unknown || (durationOf(wall)-elapsed-t.Own).Abs() > readingError {
		t = r.decideTime()
		wall = timeOf(t.Own + t.At)
	}

	if t.Source == clocks.Unknown {
		return 0
	}
	return wall + timeOf(t.Offset-t.Own)
}

func durationOf(t wire.Time) time.Duration { return time.Duration(t) * time.Millisecond }
func timeOf(d time.Duration) wire.Time     { return wire.Time(d.Milliseconds()) }

// tickClusterTime decides the time, unless another replica has done so in this tick. It is called when the replica opens, and at every
// tick.
func (r *Replica) tickClusterTime() {
	if r.clock.ticks == 0 || !r.members.IsOnly(r.cfg.Node) {
		r.time.soleSince = r.elapsed()
	}

	if t := r.time.Get(); t.Source == clocks.Unknown || t.At/r.cfg.Tick != r.elapsed()/r.cfg.Tick {
		r.decideTime()
	}
	r.time.Record(r.machine.ExpiryDeferral(), max(r.machine.Now(), timeOf(r.time.Get().Offset+r.elapsed())))
	r.warnOfDispute()
}

// decideTime updates the node's time from the current readings.
func (r *Replica) decideTime() clocks.Time {
	others := r.otherNodes()
	return r.time.Update(func() clocks.Readings { return r.readClocks(others) })
}

func (r *Replica) readClocks(others []topology.NodeID) clocks.Readings {
	wall, now := r.env.Clock.Now(), r.elapsed()
	readings := clocks.Readings{
		At: now, Own: durationOf(wall) - now, Nodes: len(others) + 1, Precision: r.cfg.MaxSkew,
		SoleVoter: r.members.IsOnly(r.cfg.Node) && (len(others) == 0 || now-r.time.soleSince >= r.electionTimeout()),
		Policy:    r.cfg.expiryPolicy(),
	}
	for _, id := range others {
		if !r.knowsClockOf(id) {
			continue
		}
		c := r.env.Clocks.Clock(id)
		readings.Peers = append(readings.Peers, c.Offset)
		if c.Confirmed {
			readings.Confirmed = append(readings.Confirmed, c.Offset+c.Correction)
		}
	}
	return readings
}

// otherNodes lists the cluster's nodes except this one.
func (r *Replica) otherNodes() []topology.NodeID {
	all := slices.Clone(r.members.Voters)
	if r.cfg.ExpectedNodes != nil {
		all = append(all[:0], r.cfg.ExpectedNodes()...) // the voters of a lagging or removed replica may be gone
	} else if r.cfg.KnownNodes != nil {
		all = append(all, r.cfg.KnownNodes()...)
	}

	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(id topology.NodeID) bool { return id == r.cfg.Node })
}

// knowsClockOf reports whether a node's clock was read recently.
func (r *Replica) knowsClockOf(id topology.NodeID) bool {
	if id == r.cfg.Node {
		return true
	}
	at := r.env.Clocks.Clock(id).At
	return at != 0 && r.elapsed()-at <= freshTicks*r.cfg.Tick
}

// pingOtherNodes reads the clocks that no shard's own pings cover. Shard 0 does that, because it is open on every node. A voter of any
// shard does it while the node has no time, because that blocks its election.
func (r *Replica) pingOtherNodes() {
	votes := r.members.IsVoter(r.cfg.Node) && !r.changes.toldRemoved
	now := r.elapsed()
	interval := clocks.PingTicks * r.cfg.Tick
	isUrgent := !r.time.IsConfirmed() && (votes || r.cfg.Shard == 0)
	if !isUrgent && (r.cfg.Shard != 0 || now < r.time.nextPing) {
		return
	}

	r.time.nextPing = now - now%interval + interval
	for _, p := range r.otherNodes() {
		at := r.env.Clocks.Clock(p).At
		if votes && r.members.IsVoter(p) { // keepClocksFresh pings the fellow voters
			continue
		}
		if at == 0 || now-at > 2*interval {
			r.ping(p)
		}
	}
}

// warnOfDispute logs once that the shard is waiting for another clock.
func (r *Replica) warnOfDispute() {
	if by := r.clockDispute(); by > 0 && !r.time.warned && r.elapsed()-r.clock.opened > 2*r.electionTimeout() {
		r.time.warned = true
		r.env.Host.Warnf(r.cfg.Shard, "waiting for a confirmed time, because the clocks of the reachable nodes differ by %v: "+
			"correct the wrong clock, or start a node that is down", by.Round(time.Millisecond))
	}
}

// clockDispute returns the disagreement between clocks that keeps this voter from serving a shard without another leader, or 0.
func (r *Replica) clockDispute() time.Duration {
	if r.lead.isFollower() || !r.members.IsVoter(r.cfg.Node) {
		return 0
	}
	return r.time.Get().Dispute
}

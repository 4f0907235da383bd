// Package leadership decides who may lead a shard, and who should succeed its leader. All functions are pure.
package leadership

import (
	"slices"
	"time"

	"sqsd/node/topology"
)

// Conditions is a set of reasons against a replica's leadership.
type Conditions uint16

// The conditions. The first three are also the ranks, in order. A leader knows the first seven of its peers, and LowDisk.
const (
	Unstable    Conditions = 1 << iota // it has failed repeatedly as a leader, or does not respond to pings
	Slow                               // it stalls, or is much slower than its peers
	Drained                            // pongs report every condition of Avoids as this one
	Removing                           // its removal was requested
	Behind                             // it lags, is silent or has exited
	Declined                           // it has just declined; repeated offers would keep postponing raft's quorum check
	Predecessor                        // it has just transferred leadership to this leader, perhaps in order to be removed
	Diverged                           // its state differs from the other replicas'
	NoTime                             // its node has not known cluster time since it started
	DiskStalled                        // a log write hangs
	Stopping                           // its node is shutting down
	StaleClocks                        // it has not read the clocks of a quorum recently
	Outside                            // it is not a member, or ignores the leader because its disk is full
	Unmet                              // too few voters accept its vote requests, so it could depose the leader, but not win
	LowDisk                            // its node is low on disk space
	BlocksOlder                        // it leads a shard that it cannot upgrade, and that a voter of an older release could serve
)

// The rule. A consequence applies to a replica that has any of its conditions, and those are the reason.
const (
	StepsDown  = Diverged | NoTime | DiskStalled                       // sends no heartbeats, so the followers elect another leader
	Leaves     = StepsDown | Stopping | Removing | BlocksOlder         // transfers leadership at once, even to a worse rank
	Avoids     = Diverged | DiskStalled | Stopping | LowDisk | Drained // has the worst rank, and tells its peers
	NoCampaign = Diverged | NoTime | Stopping | StaleClocks | Outside  // starts no election
	Declines   = NoCampaign | Unmet                                    // rejects a leadership transfer
	noOffer    = Removing | Behind | Declined                          // is not the target of one
)

// Any reports whether the two sets intersect.
func (c Conditions) Any(of Conditions) bool { return c&of != 0 }

// If returns c if it holds, and otherwise the empty set.
func (c Conditions) If(holds bool) Conditions {
	if holds {
		return c
	}
	return 0
}

// rank orders replicas: 0 is fit, and higher is worse.
func (c Conditions) rank() Conditions {
	return max(c&Unstable, c&Slow, Drained.If(c.Any(Avoids|Leaves)))
}

// Peer is another voter, as the leader sees it.
type Peer struct {
	Conditions
	ID        topology.NodeID
	Heard     time.Duration // the time of the last contact
	OutOfZone bool          // it is outside the leader zones, and another voter is inside
}

// Transfers is a replica's record of leadership transfers. Only the maps outlast a term.
type Transfers struct {
	Since      time.Duration                     // when the latest transfer began, or else the term
	StartedAt  uint64                            // the tick at which the latest transfer began
	Attempts   int                               // the transfers for reasons other than Leaves
	Tried      []topology.NodeID                 // the targets, most recent last
	Rejected   bool                              // the latest target has declined
	EligibleAt map[topology.NodeID]uint64        // the tick until which a voter counts as Declined
	KeptUntil  map[topology.NodeID]time.Duration // until when a voter counts as Predecessor
}

// Facts is what a leader knows.
type Facts struct {
	Transfers
	Own                                Conditions
	Peers                              []Peer
	Preferred                          topology.NodeID
	Now, ElectionTimeout               time.Duration
	Ready, Transferring, SendsSnapshot bool
	OutOfZone                          bool // as for a [Peer]
	BlocksSends                        bool // only the leader's own full disk stops sends
}

// Decide returns the target of the leadership transfer that should start now, or 0. The reason is the leader's conditions that call for a
// successor; it is empty if the leader is fit. A leader that may stay yields only to a better rank, to a fit voter that is better
// placed, or to unblock sends, so leadership is stable.
func Decide(f Facts) (to topology.NodeID, reason Conditions) {
	reason = f.Own & (Leaves | Avoids | Slow | Unstable)
	var best Peer
	for _, p := range f.Peers {
		if !p.Any(noOffer) && (reason != 0 || f.isBetterPlaced(p)) && (best.ID == 0 || f.prefers(p, best)) {
			best = p
		}
	}

	switch {
	case f.Transferring && !f.Rejected:
	case reason.Any(Leaves):
		to = best.ID
	case !f.Ready, f.Now-f.Since < f.pause():
	case reason == 0 && f.SendsSnapshot: // the next leader might have to start over
	case best.Any(Predecessor) && !reason.Any(LowDisk): // a return would undo its transfer
	case f.improves(best), f.unblocksSends(best):
		to = best.ID
	}
	return to, reason
}

// isBetterPlaced reports whether p is the preferred voter, or would bring leadership into the leader zones.
func (f *Facts) isBetterPlaced(p Peer) bool {
	return p.ID == f.Preferred || (f.OutOfZone && !p.OutOfZone)
}

func (f *Facts) improves(p Peer) bool { return p.rank() == 0 || p.rank() < f.Own.rank() }

// unblocksSends reports whether p would accept the sends that the leader must reject. That matters more than a drain of p.
func (f *Facts) unblocksSends(p Peer) bool { return f.BlocksSends && !p.Any(LowDisk) }

// prefers reports whether p is a better successor than q.
func (f *Facts) prefers(p, q Peer) bool {
	switch i, j := slices.Index(f.Tried, p.ID), slices.Index(f.Tried, q.ID); {
	case f.improves(p) != f.improves(q):
		return f.improves(p)
	case f.unblocksSends(p) != f.unblocksSends(q):
		return f.unblocksSends(p)
	case i != j: // the target of a failed transfer may be unreachable
		return i < j
	case p.rank() != q.rank():
		return p.rank() < q.rank()
	case p.OutOfZone != q.OutOfZone:
		return q.OutOfZone
	case f.OutOfZone && (p.ID == f.Preferred || q.ID == f.Preferred): // saves a second transfer
		return p.ID == f.Preferred
	}
	return p.Heard > q.Heard // a node that has just failed still appears eligible
}

// pause returns the interval between transfers. A leader cannot propose during one, so it backs off once it has tried every candidate,
// by up to three doublings, unless waiting prolongs an outage.
func (f *Facts) pause() time.Duration {
	doublings := f.Attempts
	switch unfit := f.Own.rank() > 0; {
	case unfit && doublings == 0, f.BlocksSends && f.Rejected:
		return 0
	case f.BlocksSends:
		return 2 * f.ElectionTimeout // a lost transfer takes one, which leaves the other for receives and deletes
	case unfit:
		doublings /= max(1, len(f.Peers))
	}
	return 3 * f.ElectionTimeout << min(doublings, 3)
}

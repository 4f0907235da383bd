package node

import (
	"sqsd/node/codec"
	"sqsd/node/fitness"
)

// rank orders nodes by how suitable they are as leaders; lower is better. Leadership moves only to a better rank, or to a preferred voter
// that is fit, so a node of any rank leads if no better one can.
type rank uint8

const (
	rankFit      rank = iota
	rankUnstable      // it has failed repeatedly as a leader, or does not respond to pings; only its peers know
	rankSlow          // it stalls, or is much slower than its peers
	rankAvoiding      // see avoidsLeadership; peers also report a shutdown or a hung disk this way
)

func (r *Replica) rankOf(id NodeID) rank {
	switch self := id == r.cfg.Node; {
	case self && r.avoidsLeadership(), !self && r.env.Clocks.Clock(id).drained:
		return rankAvoiding
	case r.cfg.Fitness.IsSlow(id):
		return rankSlow
	case r.cfg.Fitness.IsUnstable(id), !self && !r.respondsToPings(id): // a disk that fills at once ends the pongs before one reports it
		return rankUnstable
	}
	return rankFit
}

// reportFitness sends this node's measurements to a peer that has pinged it.
func (r *Replica) reportFitness(to NodeID) {
	if r.shardFormat() < codec.FormatFitnessReports {
		return
	}
	if report := r.cfg.Fitness.ReportFor(to); report != nil {
		r.send(to, newFrame(frameFitness, report))
	}
}

func (r *Replica) noteTraffic(peer NodeID, bytes int) {
	if peer != r.cfg.Node {
		r.cfg.Fitness.NoteLoad(fitness.Network, bytes)
	}
}

// noteFailover is called when the leader changes; either may be 0. It holds a leader's silence against it only once another node is
// elected, because until then this node may be the one that is cut off.
func (r *Replica) noteFailover(old, next NodeID) {
	if old != 0 && old != r.cfg.Node && (r.env.Clocks.Clock(old).exited || r.elapsed()-r.heard(old) > r.electionTimeout()-r.cfg.Tick) {
		r.lostLeader = old
	}
	if next == 0 {
		return
	}
	if r.lostLeader != 0 && r.lostLeader != next {
		r.cfg.Fitness.NoteFailover(r.lostLeader)
	}
	r.lostLeader = 0
}

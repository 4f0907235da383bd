package replica

import (
	"fmt"

	"sqsd/node/codec"
	"sqsd/node/identity"
	"sqsd/node/store"
	"sqsd/node/topology"
)

// A replica whose disk is replaced by an older copy has lost votes and entries that it acknowledged. Package identity detects a copy from
// an earlier incarnation; the peers' replicas detect a copy from the latest one. Each replica remembers, in memory, the most that each peer
// has acknowledged to it. After a start, a replica's pings carry its startState: what its disk held when it was opened. A peer compares the
// two, and ignores the replica's raft messages until it has.
//
// A rollback stays undetected if:
//   - all replicas that knew of the acknowledgement have restarted since;
//   - the rolled-back replica lost entries that only it had counted toward a quorum: as the leader, or as a follower that had a sync
//     notice and whose acknowledgement never reached the leader;
//   - the replicas that know are slow to respond, and the others elect a leader meanwhile (waiting for all would stop a shard whenever one
//     node is down);
//   - only entries of earlier terms are lost, and the log has as many others instead. Terms are compared only once the replica has
//     acknowledged an entry of the leader's own term.

// startState is the vote and the end of the log that a replica had on its disk when it was opened.
type startState struct {
	term, vote     uint64
	lastTerm, last uint64 // term and index of the last log entry
}

func (s *startState) code(c *codec.Coder) { c.Uints(&s.term, &s.vote, &s.lastTerm, &s.last) }

// startStateOf returns the startState of a log that was just opened.
func startStateOf(l *store.Log) (startState, error) {
	term, err := l.Term(l.Last())
	return startState{term: l.HardState().GetTerm(), vote: l.HardState().GetVote(), lastTerm: term, last: l.Last()}, err
}

// covers reports whether a peer's disk still held everything that the peer had acknowledged to a replica. In a later term its log may be
// shorter, because a new leader may have replaced entries; in the same term it may not. If the peer acknowledged an entry of that term, its
// log must also end in that term. Until then it may end with old entries that the leader has yet to replace.
func (s startState) covers(acked peerAck, to topology.MemberID) bool {
	switch {
	case s.term != acked.term:
		return s.term > acked.term
	case acked.voted && s.vote != uint64(to):
		return false
	}
	return s.last >= acked.last && (!acked.own || s.lastTerm == s.term)
}

// checkStartState compares the startState of a peer's new incarnation with what the peer has acknowledged. It accepts the incarnation, or
// tells the peer that it was rolled back.
func (r *Replica) checkStartState(sender topology.MemberID, incarnation uint64, opened startState) {
	from := sender.Node()
	p := r.peer(from)
	if incarnation <= p.incarnation {
		return
	}

	if !p.acceptIncarnation(sender, incarnation, opened, r.member) {
		r.probe(ProbePeerRolledBack)
		r.env.Host.Logf(r.cfg.Shard, "rejecting node %d, whose disk was rolled back: it had acknowledged %+v, but restarted with %+v",
			from, p.acked, opened)
		r.send(from, newFrame(frameRolledBack, &rolledBackFrame{incarnation, p.acked.term, p.acked.last}))
		return
	}

	r.restartSnapshot(from)
	r.wake() // the restarted peer knows no leader, and may have been the leader

	// The new incarnation has forwarded no poll yet, because it learns of this leader only from now on.
	r.service.declinePollsOf(from)
}

// incarnationsMatch reports whether a raft message is from the peer's accepted incarnation, and addressed to this node's current one. If
// either side has yet to accept the other's incarnation, it pings the peer, at most once per tick: the ping and its pong exchange the two
// startStates.
func (r *Replica) incarnationsMatch(from topology.NodeID, incarnation, own uint64) bool {
	p := r.peer(from)
	if (incarnation > p.incarnation || own != r.cfg.Incarnation) && p.claimPing(r.clock.ticks) {
		r.ping(from)
	}
	return incarnation == p.incarnation && own == r.cfg.Incarnation
}

// hasMet reports whether a node's incarnation is known. Until then, it drops this replica's raft messages. Followers meet only through
// pings, so a new voter may know only the leader.
func (r *Replica) hasMet(id topology.NodeID) bool {
	return id == r.cfg.Node || r.peer(id).incarnation != 0
}

// rolledBackFrame is the body of frameRolledBack: the rejected incarnation, and the term and last entry that it had acknowledged.
type rolledBackFrame struct{ incarnation, term, last uint64 }

// Code implements codec.Record.
func (f *rolledBackFrame) Code(c *codec.Coder) { c.Uints(&f.incarnation, &f.term, &f.last) }

// receiveRolledBack stops this replica, because its disk has lost a vote or entries that it acknowledged to a peer.
func (r *Replica) receiveRolledBack(from topology.NodeID, f rolledBackFrame) {
	if f.incarnation == r.cfg.Incarnation {
		r.fail(fmt.Errorf("%w: it had acknowledged term %d and entry %d to node %d, but has term %d and ends at entry %d of term %d",
			identity.ErrRolledBack, f.term, f.last, from, r.startState.term, r.startState.last, r.startState.lastTerm))
	}
}

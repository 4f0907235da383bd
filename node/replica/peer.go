package replica

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/topology"
)

// peerState is this replica's view of another replica of the same shard.
type peerState struct {
	// Liveness.
	heard     time.Duration // when the peer's last frame arrived; 0 if never
	runningAt time.Duration // when the peer's last pong arrived, however late; 0 if there was none, or the peer is shutting down
	responded bool          // the peer has responded to a ping since Open, so both sides have exchanged startStates
	full      bool          // the peer has reported a full disk, and no heartbeat response has denied it since

	// Identity; see peer_rollback.go.
	incarnation uint64            // the latest incarnation accepted since Open; 0 if none
	member      topology.MemberID // the peer's highest known member id
	acked       peerAck           // what the peer has acknowledged under that member id
	pinged      uint64            // the tick of the last ping that requested the peer's startState

	// The peer's log.
	has        uint64     // the last committed entry that the peer has, or will have from a snapshot; see replica_log_retention.go
	toldAt     uint64     // the tick at which the peer was last sent the members' positions
	lastAppend sentAppend // see isDuplicateAppend
}

// sentAppend identifies the latest entries that were sent to a peer.
type sentAppend struct {
	tick uint64 // the tick of the send plus 1, so that the zero value matches nothing
	prev uint64 // index of the entry that precedes the sent ones
}

// peerAck is the most that a peer has acknowledged to this replica. A peer acknowledges only what is durable on its disk.
type peerAck struct {
	term  uint64
	voted bool   // the peer voted for this replica in this term
	last  uint64 // the highest index acknowledged to this replica as leader of this term; 0 if none
	own   bool   // the last acknowledged entry is from this term, not an earlier one
}

// peer returns a peer's state, creating it if necessary. Any node qualifies, because it may have joined in entries that this replica lacks.
func (r *Replica) peer(id topology.NodeID) *peerState {
	p := r.peers[id]
	if p == nil {
		p = &peerState{}
		r.peers[id] = p
	}
	return p
}

func (p *peerState) noteFrame(now time.Duration) { p.heard = now }

func (p *peerState) notePong(now time.Duration, stopping bool) {
	p.responded = true
	p.runningAt = now
	if stopping {
		p.runningAt = 0
	}
}

func (p *peerState) reportFull(full bool) { p.full = full }

// setMember records a peer's member id. Acknowledgements made under an earlier id no longer bind it.
func (p *peerState) setMember(id topology.MemberID) {
	if id > p.member {
		p.member = id
		p.acked = peerAck{}
	}
}

// acceptIncarnation lets the raft messages of a restarted peer through, unless its disk has lost what it had acknowledged to self.
func (p *peerState) acceptIncarnation(sender topology.MemberID, incarnation uint64, opened startState, self topology.MemberID) bool {
	p.setMember(sender)
	if sender < p.member || !opened.covers(p.acked, self) {
		return false
	}
	p.incarnation = incarnation
	return true
}

// claimPing reports whether a ping may request the peer's startState, which it may once per tick.
func (p *peerState) claimPing(tick uint64) bool { return claimTick(&p.pinged, tick) }

// claimPositions reports whether a heartbeat must carry the members' positions. Reads cause many more heartbeats than ticks do.
func (p *peerState) claimPositions(tick uint64) bool { return claimTick(&p.toldAt, tick) }

func claimTick(latest *uint64, tick uint64) bool {
	isFirst := *latest != tick
	*latest = tick
	return isFirst
}

// noteAck records the vote or entries that a message acknowledges.
func (p *peerState) noteAck(m *raftpb.Message, lead *leaderView) {
	p.setMember(topology.MemberID(m.GetFrom()))

	isResponse := m.GetType() == raftpb.MsgVoteResp || m.GetType() == raftpb.MsgAppResp
	if !isResponse || m.GetTerm() < p.acked.term {
		return
	}
	if m.GetTerm() > p.acked.term {
		p.acked = peerAck{term: m.GetTerm()}
	}

	switch {
	case m.GetReject():
	case m.GetType() == raftpb.MsgVoteResp:
		p.acked.voted = true
	case lead.leads(m.GetTerm()) && m.GetIndex() > p.acked.last:
		p.acked.last = m.GetIndex()
		p.acked.own = m.GetIndex() >= lead.asLeader.first
	}
}

// forgetAcks releases the peer from its acknowledgements, which it made to this replica's previous member id.
func (p *peerState) forgetAcks() { p.acked = peerAck{} }

// reach records that the peer has a committed entry. An outdated report changes nothing.
func (p *peerState) reach(index uint64) { p.has = max(p.has, index) }

// assumePosition is for a peer whose position is unknown. The log may have been retained for that peer before this replica was opened.
func (p *peerState) assumePosition(logStart uint64) {
	if p.has == 0 {
		p.has = logStart
	}
}

// awaitSnapshot records that the peer will continue from a snapshot, and so needs no earlier entry.
func (p *peerState) awaitSnapshot(index uint64) { p.has = index }

// sendAppend records entries that are about to be sent, and reports whether the same tick has already sent entries from that index.
func (p *peerState) sendAppend(prev, tick uint64) (again bool) {
	now := sentAppend{tick + 1, prev}
	again = p.lastAppend == now
	p.lastAppend = now
	return again
}

// wasSentEarlier reports whether the latest entries that were sent follow the given index, and left in an earlier tick.
func (p *peerState) wasSentEarlier(prev, tick uint64) bool {
	return p.lastAppend.prev == prev && p.lastAppend.tick <= tick
}

// forgetAppend keeps the next append from being suppressed or emptied as a repetition.
func (p *peerState) forgetAppend() { p.lastAppend = sentAppend{} }

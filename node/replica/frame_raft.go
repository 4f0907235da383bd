package replica

import (
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"

	"sqsd/node/codec"
	"sqsd/node/identity"
	"sqsd/node/replica/fitness"
	"sqsd/node/store"
	"sqsd/node/topology"
)

// sendRaft sends a raft message to a peer, unless it is redundant or suppressed. A MsgSnap starts a chunked snapshot instead.
func (r *Replica) sendRaft(m *raftpb.Message) {
	if m.GetType() == raftpb.MsgSnap {
		r.sendSnapshot(m)
		return
	}
	if isNoticeResponse(m) || r.isInterimCommit(m) || r.withholdsTimeoutNow(m) {
		return
	}

	if r.repeatsLargeProbe(m) {
		m.Entries = nil
	}
	if r.isDuplicateAppend(m) {
		r.probe(ProbeDuplicateAppendSuppressed)
		return
	}

	if m.GetType() == raftpb.MsgHeartbeatResp && !m.GetReject() && (r.ignoresLeader() || r.isRemoved()) {
		return // a response would make the leader resend entries or the removal notice
	}
	if m.GetType() == raftpb.MsgHeartbeatResp && !m.GetReject() && r.divergence.Forked() {
		return // a leader that has no quorum without this replica must step down
	}

	if m.GetType() == raftpb.MsgPreVote {
		m.Commit = new(r.raft.BasicStatus().GetCommit()) // see shareCommitted
		r.lead.campaignedAt = r.clock.ticks
	}
	if !r.noteOutgoing(m) {
		return
	}

	to := topology.MemberID(m.GetTo()).Node()
	head := r.coder.Append(startFrame(frameRaft, 128), &incarnations{r.cfg.Incarnation, r.peer(to).incarnation})
	head, tail, err := encodeRaft(r.appendFields(head, m), m)
	if err != nil {
		r.fail(fmt.Errorf("encode raft message: %w", err))
		return
	}
	r.sendParts(to, head, tail)
}

// sendParts sends head followed by tail as one frame. tail is not modified, and must never change.
func (r *Replica) sendParts(to topology.NodeID, head, tail []byte) {
	if network, ok := r.env.Network.(GatheringNetwork); ok && len(tail) > 0 && to != r.cfg.Node {
		r.noteTraffic(to, len(head)+len(tail))
		network.SendParts(to, r.cfg.Shard, head, tail)
	} else {
		r.send(to, append(head, tail...))
	}
}

// isDuplicateAppend reports whether a peer was already sent entries from the same index in this tick. Raft resends everything that a peer
// lacks after a rejection and, while probing, after every heartbeat response. A peer that was suspended or missed a frame sends many of
// those at once, and the duplicates would saturate a slow link for seconds.
func (r *Replica) isDuplicateAppend(m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgApp || len(m.GetEntries()) == 0 {
		return false
	}

	p := r.peer(topology.MemberID(m.GetTo()).Node())
	now := sentAppend{r.clock.ticks + 1, m.GetIndex()}
	again := p.lastAppend == now
	p.lastAppend = now
	return again
}

// appendBytes limits the entries in one append. The shards share a link, and one that catches up must not hold it much longer than one
// that replicates a full entry.
func (r *Replica) appendBytes() uint64 { return uint64(max(r.cfg.MaxEntryBytes, 16<<10)) }

// repeatsLargeProbe reports whether raft probes a peer with large entries that an earlier tick has sent, and that may still be in transit.
// An empty append is enough: its acknowledgement ends the probing, and raft then sends what the peer still lacks.
func (r *Replica) repeatsLargeProbe(m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgApp || len(m.GetEntries()) == 0 {
		return false
	}

	last := r.peer(topology.MemberID(m.GetTo()).Node()).lastAppend
	largeProbe := int(r.appendBytes() / 16) // at every tick, in every shard, this can saturate a link
	return last.prev == m.GetIndex() && last.tick <= r.clock.ticks && proto.Size(m) > largeProbe &&
		r.raft.Status().Progress[m.GetTo()].State == tracker.StateProbe
}

// send sends a frame to this shard's replica on another node.
func (r *Replica) send(to topology.NodeID, frame []byte) {
	r.noteTraffic(to, len(frame))
	r.env.Network.Send(to, r.cfg.Shard, frame)
}

func (r *Replica) noteTraffic(peer topology.NodeID, bytes int) {
	if peer != r.cfg.Node {
		r.cfg.Fitness.NoteLoad(fitness.Network, bytes)
	}
}

// receiveRaft validates a peer's raft message and dispatches or drops it. Snapshots arrive through receiveChunk instead.
//
// A node gets a higher member id each time that it rejoins the shard, and a higher incarnation each time that it starts. A message reaches
// raft only if both are current, for its sender and for its receiver. The first case that matches decides.
func (r *Replica) receiveRaft(from topology.NodeID, body []byte) error {
	l, m, err := decodeRaft(body)
	if err != nil {
		return err
	}

	sender, to := topology.MemberID(m.GetFrom()), topology.MemberID(m.GetTo())
	switch {
	case sender.Node() != from || to.Node() != r.cfg.Node:
		return fmt.Errorf("raft message from %d to %d", m.GetFrom(), m.GetTo())
	case sender < r.members.ID(from): // the sender does not know yet that it was removed
		r.probe(ProbeRemovedMemberMessage)
		r.tellRemoved(sender)
	case r.rejoining, r.needsSettingsFor(m): // this replica cannot take the message yet; raft retransmits
	case to > r.member && isFromLeader(m): // this node was removed, and has a new member id
		r.rejoin(to, m)
	case to != r.member, sender < r.peer(from).member: // the message is for or from another member id of the same node
		r.probe(ProbeEarlierMemberMessage)
	case m.GetType() == raftpb.MsgSnap || m.GetType() == raftpb.MsgProp: // no replica sends these as raft frames
		return fmt.Errorf("raft message of type %v", m.GetType())
	case r.members.IsEmpty() && (m.GetType() == raftpb.MsgVote || m.GetType() == raftpb.MsgPreVote):
		return fmt.Errorf("vote requested before this node has joined the shard")
	case !r.incarnationsMatch(from, l.from, l.to): // the message predates a restart, or the check for a rollback is pending
		r.probe(ProbeStaleIncarnationMessage)
	case r.rejectsFork(from, m): // the two logs may disagree on a committed entry
	default:
		r.noteReports(from, m)
		r.dispatchRaft(from, m)
	}
	return nil
}

// noteReports records contact with the leader, and what heartbeats and their responses report beside raft's own fields.
func (r *Replica) noteReports(from topology.NodeID, m *raftpb.Message) {
	if isFromLeader(m) {
		r.lead.heard = r.elapsed()
	}

	if m.GetType() == raftpb.MsgHeartbeat {
		r.lead.needed = varintField(m, neededField) != 0
		if index := varintField(m, snapshotIndexField); index > 0 { // an offer also covers the pause between two attempts
			r.lead.offer = snapshotOffer{index, varintField(m, snapshotBytesField), varintField(m, snapshotCanWaitField) != 0}
		}
		r.notePositions(m)
	}

	if m.GetType() == raftpb.MsgHeartbeatResp {
		r.peer(from).full = varintField(m, fullField) != 0
	}
}

// dispatchRaft steps a valid message, unless the replica handles or withholds it.
func (r *Replica) dispatchRaft(from topology.NodeID, m *raftpb.Message) {
	if m.GetType() == raftpb.MsgApp && r.ignoresLeader() {
		r.probe(ProbeEntriesDroppedDiskFull)
		return
	}

	r.noteAck(topology.MemberID(m.GetFrom()), m)
	r.noteFormat(from, m)
	r.shareCommitted(m)
	r.yieldToCandidate(m)

	if r.winsTie(m) {
		_ = r.raft.Campaign() // the rival may have ignored the first pre-vote, while it still had a leader
		return
	}

	switch {
	case m.GetType() == raftpb.MsgTimeoutNow:
		r.receiveTimeoutNow(m)
	case m.GetType() == raftpb.MsgHeartbeatResp && m.GetReject():
		r.receiveDecline(m)
	case r.isOutdatedAppend(m):
		r.acknowledgeCompared(m)
	case r.isStaleAck(from, m): // dropped
	case r.holdsAck(from, m): // stepped later, by continueReplays
	default:
		r.step(m)
	}
	r.noteIncoming(m)
}

// tellRemoved notifies a member of its removal. A leader waits until a quorum knows of the change, because the remaining voters may need
// that member's vote until then.
func (r *Replica) tellRemoved(id topology.MemberID) {
	if !r.lead.leading || !r.changeInProgress() {
		r.send(id.Node(), startFrameOf(id, frameRemoved, 0))
	}
}

// Rollback detection. A replica whose disk is replaced by an older copy has lost votes and entries that it acknowledged. Package identity
// detects a copy from an earlier incarnation; the peers' replicas detect a copy from the latest one. Each replica remembers, in memory, the
// most that each peer has acknowledged to it. After a start, a replica's pings carry its startState: what its disk held when it was opened.
// A peer compares the two, and ignores the replica's raft messages until it has.
//
// A rollback stays undetected if:
//   - all replicas that knew of the acknowledgement have restarted since;
//   - the rolled-back replica lost entries that only it had counted toward a quorum: as the leader, or as a follower that had a sync
//     notice and whose acknowledgement never reached the leader;
//   - the replicas that know are slow to respond, and the others elect a leader meanwhile (waiting for all would stop a shard whenever one
//     node is down);
//   - only entries of earlier terms are lost, and the log has as many others instead. Terms are compared only once the replica has
//     acknowledged an entry of the leader's own term.

// peerState is this replica's view of another replica of the same shard.
type peerState struct {
	heard       time.Duration     // when the peer's last frame arrived; 0 if never
	runningAt   time.Duration     // when the peer's last pong arrived, however late; 0 if there was none, or the peer is shutting down
	responded   bool              // the peer has responded to a ping since Open, so both sides have exchanged startStates
	incarnation uint64            // the latest incarnation accepted since Open; 0 if none
	member      topology.MemberID // the peer's highest known member id
	acked       peerAck           // what the peer has acknowledged under that member id
	pinged      uint64            // the tick of the last ping that requested the peer's startState
	has         uint64            // the last committed entry that the peer has, or will have from a snapshot; see replica_log_retention.go
	toldAt      uint64            // the tick at which the peer was last sent the members' positions
	lastAppend  sentAppend        // for suppressing duplicates; see isDuplicateAppend
	full        bool              // the peer's latest heartbeat response reported a full disk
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

// peer returns a peer's state, creating it if necessary. Any node qualifies, because it may have joined in entries that this replica lacks.
func (r *Replica) peer(id topology.NodeID) *peerState {
	p := r.peers[id]
	if p == nil {
		p = &peerState{}
		r.peers[id] = p
	}
	return p
}

// setMember records a peer's member id. Acknowledgements made under an earlier id no longer bind it.
func (p *peerState) setMember(id topology.MemberID) {
	if id > p.member {
		p.member = id
		p.acked = peerAck{}
	}
}

// checkStartState compares the startState of a peer's new incarnation with what the peer has acknowledged. It accepts the incarnation, or
// tells the peer that it was rolled back.
func (r *Replica) checkStartState(sender topology.MemberID, incarnation uint64, opened startState) {
	from := sender.Node()
	p := r.peer(from)
	if incarnation <= p.incarnation {
		return
	}

	p.setMember(sender)
	if sender < p.member || !opened.covers(p.acked, r.member) {
		r.probe(ProbePeerRolledBack)
		r.env.Host.Logf(r.cfg.Shard, "rejecting node %d, whose disk was rolled back: it had acknowledged %+v, but restarted with %+v",
			from, p.acked, opened)
		r.send(from, newFrame(frameRolledBack, &rolledBackFrame{incarnation, p.acked.term, p.acked.last}))
		return
	}

	p.incarnation = incarnation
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
	if (incarnation > p.incarnation || own != r.cfg.Incarnation) && p.pinged != r.clock.ticks {
		p.pinged = r.clock.ticks
		r.ping(from)
	}
	return incarnation == p.incarnation && own == r.cfg.Incarnation
}

// hasMet reports whether a node's incarnation is known. Until then, it drops this replica's raft messages. Followers meet only through
// pings, so a new voter may know only the leader.
func (r *Replica) hasMet(id topology.NodeID) bool {
	return id == r.cfg.Node || r.peer(id).incarnation != 0
}

// noteAck records the vote or entries that a response acknowledges.
func (r *Replica) noteAck(sender topology.MemberID, m *raftpb.Message) {
	p := r.peer(sender.Node())
	p.setMember(sender)
	if m.GetType() != raftpb.MsgVoteResp && m.GetType() != raftpb.MsgAppResp {
		return
	}
	if m.GetTerm() < p.acked.term {
		return
	}

	if m.GetTerm() > p.acked.term {
		p.acked = peerAck{term: m.GetTerm()}
	}
	switch {
	case m.GetReject():
	case m.GetType() == raftpb.MsgVoteResp:
		p.acked.voted = true
	case r.lead.leading && r.lead.term == m.GetTerm() && m.GetIndex() > p.acked.last:
		p.acked.last = m.GetIndex()
		p.acked.own = m.GetIndex() >= r.lead.first
	}
}

// progressOf returns the leader's record of a member's log, without allocating as raft's Status does.
func (r *Replica) progressOf(member topology.MemberID) (found tracker.Progress) {
	r.raft.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		if topology.MemberID(id) == member {
			found = pr
		}
	})
	return found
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

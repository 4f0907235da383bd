package replica

import (
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"

	"sqsd/node/replica/fitness"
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
		r.lead.election.campaign(r.clock.ticks)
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

	return r.peer(topology.MemberID(m.GetTo()).Node()).sendAppend(m.GetIndex(), r.clock.ticks)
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

	p := r.peer(topology.MemberID(m.GetTo()).Node())
	largeProbe := int(r.appendBytes() / 16) // at every tick, in every shard, this can saturate a link
	return p.wasSentEarlier(m.GetIndex(), r.clock.ticks) && proto.Size(m) > largeProbe &&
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
		r.lead.asFollower.hear(m, r.elapsed())
	}
	if m.GetType() == raftpb.MsgHeartbeat {
		r.notePositions(m)
	}

	if isFull := varintField(m, fullField) != 0; isFull || m.GetType() == raftpb.MsgHeartbeatResp {
		r.peer(from).reportFull(isFull)
	}
}

// dispatchRaft steps a valid message, unless the replica handles or withholds it.
func (r *Replica) dispatchRaft(from topology.NodeID, m *raftpb.Message) {
	if m.GetType() == raftpb.MsgApp && r.ignoresLeader() {
		r.probe(ProbeEntriesDroppedDiskFull)
		return
	}

	r.peer(from).noteAck(m, &r.lead)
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

// progressOf returns the leader's record of a member's log, without allocating as raft's Status does.
func (r *Replica) progressOf(member topology.MemberID) (found tracker.Progress) {
	r.raft.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		if topology.MemberID(id) == member {
			found = pr
		}
	})
	return found
}

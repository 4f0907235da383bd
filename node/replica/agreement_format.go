package replica

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"

	"sqsd/node/codec"
	"sqsd/node/queue"
	"sqsd/node/topology"
)

// Each shard has a format: that of its log entries. It is part of the replicated state, as the first byte of the applied record. A shard
// starts in format 1, and serves from [codec.ServedFormat] on. To upgrade it, the leader proposes an empty entry in the newer format, so
// all replicas upgrade at the same log position. A shard never downgrades, and a binary that does not know a shard's format rejects its
// data.

// formatTable tracks the formats that the members have announced to this leader.
type formatTable struct {
	announced map[topology.NodeID]announcement // each member's latest announcement in this term
}

// announcement is a member's latest statement of the newest format that it supports, and of its namespace.
type announcement struct {
	format    codec.Format
	namespace queue.Namespace // zero if it matches the shard's
	at        time.Duration   // time of receipt, on the monotonic clock
}

// Numbers of additional protobuf fields in raft's messages. Older binaries ignore them, like every unknown field.
const (
	// formatField is the newest format that the sender supports in a heartbeat response, and the shard's format in a leader's message.
	formatField protowire.Number = 1000
	// quiesceField is 1 in the final heartbeats before a shard quiesces.
	quiesceField protowire.Number = 1001
	// namespaceField is in heartbeat responses: the sender's configured queue.Namespace, if it differs from the shard's.
	namespaceField protowire.Number = 1002
	// neededField is 1 in the heartbeats of a leader that cannot commit without the voters whose disks are full.
	neededField protowire.Number = 1003
	// fullField is 1 in the heartbeat and append responses of a node whose disk is full. A new leader serves before its first heartbeat.
	fullField protowire.Number = 1004
	// Releases up to 0.8.0 use 1005.

	// positionsField is in periodic heartbeats: for each member, its node and the last committed entry that it has, as two varints.
	positionsField protowire.Number = 1006
	// snapshotIndexField and snapshotBytesField are in heartbeats to a member that is being sent a snapshot; see snapshotOffer.
	snapshotIndexField protowire.Number = 1007
	snapshotBytesField protowire.Number = 1008
	// historyField is in the heartbeats that tell a removed member to delete its replica; see store.Lineage.
	historyField protowire.Number = 1009
	// snapshotCanWaitField is 1 beside snapshotIndexField if the shard has a quorum without that member.
	snapshotCanWaitField protowire.Number = 1010
	// previousLeaderField is in the appends that probe an earlier term: the boot nonce of the leader of the entry before them.
	previousLeaderField protowire.Number = 1011
)

// appendFields appends the additional fields of a message. Every message that reveals the leader carries the shard's format, because the
// receiver may have no replica, or one that lags behind an upgrade.
func (r *Replica) appendFields(frame []byte, m *raftpb.Message) []byte {
	switch {
	case isFromLeader(m):
		frame = appendVarintField(frame, formatField, uint64(r.applied.Format))
	case m.GetType() == raftpb.MsgHeartbeatResp && r.cfg.Format > r.applied.Format:
		frame = appendVarintField(frame, formatField, uint64(r.cfg.Format))
	}
	if r.probesEarlierTerm(m) {
		frame = appendVarintField(frame, previousLeaderField, r.leaderOfEntry(m.GetIndex(), m.GetLogTerm()))
	}

	if m.GetType() == raftpb.MsgHeartbeatResp && r.namespaceDiffers() {
		frame = appendNamespaceField(frame, r.cfg.namespace())
	}

	if m.GetType() == raftpb.MsgHeartbeat && r.isQuiesced() && r.members.Has(topology.MemberID(m.GetTo())) {
		frame = appendVarintField(frame, quiesceField, 1)
	}
	if m.GetType() == raftpb.MsgHeartbeat && r.needsFullVoters() {
		frame = appendVarintField(frame, neededField, 1)
	}

	if to := topology.MemberID(m.GetTo()).Node(); m.GetType() == raftpb.MsgHeartbeat {
		if r.peer(to).claimPositions(r.clock.ticks) {
			frame = r.appendPositions(frame)
		}
		if o := r.outgoingTo(to); o != nil {
			frame = appendVarintField(appendVarintField(frame, snapshotIndexField, o.id.Index), snapshotBytesField, o.diskBytes)
			if !r.quorumAwaits(to) {
				frame = appendVarintField(frame, snapshotCanWaitField, 1)
			}
		}
	}

	if r.space == SpaceFull && (m.GetType() == raftpb.MsgHeartbeatResp || m.GetType() == raftpb.MsgAppResp) {
		frame = appendVarintField(frame, fullField, 1)
	}
	return frame
}

func appendVarintField(frame []byte, field protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(frame, field, protowire.VarintType), value)
}

func isFromLeader(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgApp || m.GetType() == raftpb.MsgHeartbeat || m.GetType() == raftpb.MsgSnap
}

// announcedFormat reads formatField. A member that does not send it is assumed to support only format 1.
func announcedFormat(m *raftpb.Message) codec.Format {
	return max(codec.OldestFormat, codec.Format(min(varintField(m, formatField), uint64(codec.NextFormat))))
}

// varintField returns the value of an additional integer field, or 0 if the message lacks it.
func varintField(m *raftpb.Message, field protowire.Number) uint64 {
	value, _ := protowire.ConsumeVarint(rawField(m, field, protowire.VarintType))
	return value
}

// rawField returns the encoded value of an additional field, or nil if the message lacks it.
func rawField(m *raftpb.Message, field protowire.Number, kind protowire.Type) (value []byte) {
	for b := []byte(m.ProtoReflect().GetUnknown()); len(b) > 0; {
		number, got, n := protowire.ConsumeField(b)
		if n < 0 {
			break
		}
		if number == field && got == kind {
			_, _, tag := protowire.ConsumeTag(b)
			value = b[tag:n]
		}
		b = b[n:]
	}
	return value
}

// noteFormat records the shard's format from a leader's message, or a member's announcement from its heartbeat response.
func (r *Replica) noteFormat(from topology.NodeID, m *raftpb.Message) {
	if isFromLeader(m) {
		r.leaderFormat = max(r.leaderFormat, announcedFormat(m))
		r.formatHeard = r.elapsed()
	}

	if m.GetType() == raftpb.MsgHeartbeatResp && r.lead.leads(m.GetTerm()) {
		r.formats.announced[from] = announcement{announcedFormat(m), announcedNamespace(m), r.elapsed()}
	}
}

// allMembers lists the nodes that have a replica of the shard.
func (r *Replica) allMembers() []topology.NodeID {
	return slices.Concat(r.members.Voters, r.members.Learners)
}

// recentAnnouncement returns a member's announcement, or zero if it is stale: a node that is down may restart with an older binary or
// different settings.
func (r *Replica) recentAnnouncement(p topology.NodeID) announcement {
	if a := r.formats.announced[p]; r.elapsed()-a.at <= 2*r.electionTimeout() {
		return a
	}
	return announcement{}
}

// shardFormat returns the format that the shard writes, as far as this node knows.
func (r *Replica) shardFormat() codec.Format {
	if r.lead.ready { // a recovery may have undone an upgrade that an earlier leader announced
		return r.applied.Format
	}
	return max(r.applied.Format, r.leaderFormat)
}

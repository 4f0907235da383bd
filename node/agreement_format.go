package node

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"

	"sqsd/node/codec"
	"sqsd/node/disk"
	"sqsd/node/queue"
	"sqsd/node/store"
	"sqsd/wire"
)

// Format is a version of the data format; see [codec.Format].
//
// Each shard has a format too: that of its log entries. It is part of the replicated state, as the first byte of the applied record. A
// shard starts in format 1. When every node of the cluster supports a newer one, the leader proposes an empty entry in that format, so all
// replicas upgrade at the same log position. A shard never downgrades, and a binary that does not know a shard's format rejects its data.
type Format = codec.Format

// NextFormat is the format that no binary writes yet.
const NextFormat = codec.NextFormat

// NewestFormat is the newest format that this binary reads and writes.
const NewestFormat = NextFormat - 1

// ErrNewerFormat reports intact data that needs a newer binary.
var ErrNewerFormat = codec.ErrNewerFormat

// formatTable tracks the formats that the members have announced to this leader.
type formatTable struct {
	announced map[NodeID]announcement // each member's latest announcement in this term
	proposed  Format                  // the newest format that this leader has proposed; 0 if none
	delayed   bool                    // a member has not announced the newer format yet
	warned    bool                    // the wait for a format that can record the operator's hold was logged
}

// announcement is a member's latest statement of the newest format that it supports, and of its namespace.
type announcement struct {
	format    Format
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
	// neededField is 1 in the heartbeats of a leader that cannot reach a quorum with free disk space.
	neededField protowire.Number = 1003
	// fullField is 1 in the heartbeat responses of a node whose disk is full.
	fullField protowire.Number = 1004
	// upgradeField is 1 in the messages of a leader in format 1 that will apply an upgrade before it serves any request.
	upgradeField protowire.Number = 1005
	// positionsField is in periodic heartbeats: for each member, its node and the last committed entry that it has, as two varints.
	positionsField protowire.Number = 1006
	// snapshotIndexField and snapshotBytesField are in heartbeats to a member that is being sent a snapshot; see snapshotOffer.
	snapshotIndexField protowire.Number = 1007
	snapshotBytesField protowire.Number = 1008
	// historyField is in the heartbeats that tell a removed member to delete its replica, from format 6 on; see store.Lineage.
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
	if isFromLeader(m) && r.applied.Format < codec.FormatSendAttempts && r.upgradeTerm == m.GetTerm() {
		frame = appendVarintField(frame, upgradeField, 1)
	}
	if r.probesEarlierTerm(m) {
		frame = appendVarintField(frame, previousLeaderField, r.leaderOfEntry(m.GetIndex(), m.GetLogTerm()))
	}

	if m.GetType() == raftpb.MsgHeartbeatResp && r.namespaceDiffers() {
		frame = appendNamespaceField(frame, r.cfg.namespace())
	}

	if m.GetType() == raftpb.MsgHeartbeat && r.lead.quiesced && r.members.Has(MemberID(m.GetTo())) {
		frame = appendVarintField(frame, quiesceField, 1)
	}
	if m.GetType() == raftpb.MsgHeartbeat && !r.quorumHasSpace() {
		frame = appendVarintField(frame, neededField, 1)
	}

	if to := MemberID(m.GetTo()).Node(); m.GetType() == raftpb.MsgHeartbeat {
		if p := r.peer(to); p.toldAt != r.clock.ticks { // reads cause many more heartbeats than ticks do
			frame = r.appendPositions(frame)
			p.toldAt = r.clock.ticks
		}
		if o := r.outgoingTo(to); o != nil {
			frame = appendVarintField(appendVarintField(frame, snapshotIndexField, o.id.Index), snapshotBytesField, o.diskBytes)
			if !r.quorumAwaits(to) {
				frame = appendVarintField(frame, snapshotCanWaitField, 1)
			}
		}
	}

	if m.GetType() == raftpb.MsgHeartbeatResp && r.space == SpaceFull {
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
func announcedFormat(m *raftpb.Message) Format {
	return max(codec.OldestFormat, Format(min(varintField(m, formatField), uint64(NextFormat))))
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
func (r *Replica) noteFormat(from NodeID, m *raftpb.Message) {
	if isFromLeader(m) {
		r.leaderFormat = max(r.leaderFormat, announcedFormat(m))
		r.formatHeard = r.elapsed()
		if r.leaderFormat < codec.FormatSendAttempts && varintField(m, upgradeField) != 0 {
			r.upgradeTerm = max(r.upgradeTerm, m.GetTerm())
		}
	}

	if m.GetType() == raftpb.MsgHeartbeatResp && r.lead.leading && m.GetTerm() == r.lead.term {
		r.formats.announced[from] = announcement{announcedFormat(m), announcedNamespace(m), r.elapsed()}
	}
}

// allMembers lists the nodes that have a replica of the shard.
func (r *Replica) allMembers() []NodeID { return slices.Concat(r.members.Voters, r.members.Learners) }

// recentAnnouncement returns a member's announcement, or zero if it is stale: a node that is down may restart with an older binary or
// different settings.
func (r *Replica) recentAnnouncement(p NodeID) announcement {
	if a := r.formats.announced[p]; r.elapsed()-a.at <= 2*r.electionTimeout() {
		return a
	}
	return announcement{}
}

// nonMemberFormat returns the newest format that is safe for the nodes outside the shard, which may be assigned a replica at any time.
func (r *Replica) nonMemberFormat() Format {
	isOutside := func(id NodeID) bool { return !r.members.IsMember(id) }
	if r.cfg.ClusterFormat == nil || r.cfg.KnownNodes == nil || !slices.ContainsFunc(r.cfg.KnownNodes(), isOutside) {
		return r.cfg.Format
	}

	all := r.cfg.ClusterFormat()
	if r.lead.awaitsHold { // the node registry cannot record a newer format while its own shard waits
		return max(all, codec.FormatReprieve)
	}
	if all == 0 && r.cfg.isAdded() {
		return r.applied.Format // an added shard must not accept queues in an older format than its parent's
	}
	// ClusterFormat comes from the node registry, so the upgrade that introduces the registry cannot wait for it.
	return max(all, codec.FormatRegistry)
}

// commonFormat returns the newest format that all members have recently announced, and that the other nodes support.
func (r *Replica) commonFormat() Format {
	known := min(r.cfg.Format, r.nonMemberFormat())
	for _, p := range r.allMembers() {
		if p == r.cfg.Node {
			continue
		}
		known = min(known, r.recentAnnouncement(p).format)
	}

	// The control group must accept the registry even if an initial voter is lost. This is safe: the group is created only after the cluster
	// has a registry.
	if r.cfg.Shard == ControlShard {
		return max(known, min(r.cfg.Format, codec.FormatRegistry))
	}
	return known
}

// upgradeFormat proposes a format upgrade once all nodes support the newer format. It waits for a membership change in progress.
func (r *Replica) upgradeFormat() {
	if r.lead.ready {
		r.proposeUpgrade()
	}
}

// proposeUpgrade is upgradeFormat for a leader that has applied an entry of its own term, but may not be serving yet.
func (r *Replica) proposeUpgrade() {
	if r.cfg.Format <= max(r.applied.Format, r.formats.proposed) || r.changeInProgress() || !r.service.claimTurn() {
		return
	}

	to := r.commonFormat()
	namespace := queue.Namespace{}
	if to >= codec.FormatNamespace && r.applied.Format < codec.FormatNamespace {
		to, namespace = r.firstNamespace(to)
	}

	if to <= max(r.applied.Format, r.formats.proposed) {
		if !r.formats.delayed {
			r.probe(ProbeFormatUpgradeBlocked)
		}
		r.formats.delayed = true
		return
	}

	if r.service.proposeEntry(to, namespace, nil) {
		r.formats.proposed = to
	}
}

// shardFormat returns the format that the shard writes, as far as this node knows.
func (r *Replica) shardFormat() Format {
	if r.lead.ready { // a recovery may have undone an upgrade that an earlier leader announced
		return r.applied.Format
	}
	return max(r.applied.Format, r.leaderFormat)
}

// KnownFormat returns the shard's format according to its leaders. Unlike the status, it is valid on a node without a replica.
func (r *Replica) KnownFormat() Format { return r.shardFormat() }

// refreshFormat asks the leader for a heartbeat if this node gets none otherwise, and the format decides how it evaluates filters, or
// whether it may forward the request.
func (s *service) refreshFormat(req wire.Request) {
	if !s.isOutside() || s.lead.leader == 0 {
		return
	}

	_, isPublish := req.(*wire.PublishRequest)
	usesOldFilters := isPublish && s.shardFormat() < codec.FormatRulerFilters
	cannotForward := queue.OlderMisapplies(req) && !s.supports(req)
	if usesOldFilters || cannotForward {
		s.ping(s.lead.leader)
	}
}

// hasUnappliedUpgrade reports whether the state is in format 1 and the log in a newer one, as after a crash that followed the upgrade. A
// new leader applies its whole log before it serves, so sends can already keep their attempts.
func (r *Replica) hasUnappliedUpgrade() bool {
	if r.applied.Format >= codec.FormatSendAttempts || len(r.unsynced.writes) > 0 { // a write may be replacing the end of the log
		return false
	}

	for i := r.log.Last(); i > r.applied.Index; i-- {
		entries, err := r.log.Entries(i, i+1, 1)
		if err != nil {
			return false
		}
		if format := store.EntryFormat(entries[0]); format != 0 {
			return format >= codec.FormatSendAttempts
		}
	}
	return false
}

// applyFormat upgrades the shard if the entry being applied has a newer format.
func (r *Replica) applyFormat(h *store.EntryHeader) error {
	if h.Format <= r.applied.Format {
		return nil
	}

	if h.Count > 0 {
		return fmt.Errorf("an entry has commands in format %d, but the shard is still in format %d",
			h.Format, r.applied.Format)
	}

	if r.lastAtOpen > 1 { // a newly created replica has no data from an older binary
		logf := r.env.Host.Debugf
		if r.cfg.Shard == 0 { // log once per node, since the other shards follow
			logf = r.env.Host.Logf
		}
		logf(r.cfg.Shard, "upgraded the data format from %d to %d; older binaries can no longer open this data",
			r.applied.Format, h.Format)
	}

	r.probe(ProbeFormatUpgraded)
	if _, queues := r.machine.Total(); queues > 0 && r.applied.Format < codec.FormatNamespace && h.Format >= codec.FormatNamespace {
		// Without a checkpoint, a restart would replay the earlier entries with the node's own account and region.
		r.checkpoints.due = true
	}

	r.applied.Format = h.Format
	r.upgradeLog()
	return nil
}

// upgradeLog lets the node's log store change its layout once this replica's format rules out a rollback.
func (r *Replica) upgradeLog() {
	if log, ok := r.env.Disk.Log.(disk.Upgrader); ok && r.applied.Format >= codec.FormatSegmentLog {
		log.Upgrade()
	}
}

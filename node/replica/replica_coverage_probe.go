package replica

// Probe is a coverage probe: a rare path that a simulation sweep is expected to reach. Its value is the name that Host.Probe receives and
// that the simulator's reports show.
type Probe string

// The probes of a replica. Those of its state machine are in package queue.
const (
	// Requests.
	ProbeKeptForRetry        Probe = "messages of a disconnected client kept for its retry"
	ProbeMessagesReleased    Probe = "messages of a disconnected client released"
	ProbeSendDeduplicated    Probe = "retried send recognized"
	ProbeQueueSizeLimit      Probe = "send rejected by its queue's size limit"
	ProbeSubscriberLimit     Probe = "publish: rejected by a subscriber's size limit"
	ProbeSmallQueueAdmitted  Probe = "send to a small queue accepted although disks are low"
	ProbeSendRejectedLowDisk Probe = "send rejected because a disk is nearly full"
	ProbeLeaderAnnounced     Probe = "leader announced to a non-member"
	ProbeForwardStaleTerm    Probe = "request forwarded to a forgotten term"
	ProbeForwardDuplicated   Probe = "forwarded request duplicated by the network"
	ProbeForwardToNonLeader  Probe = "forwarded to a node that does not lead"
	ProbeOrphanedPollEnded   Probe = "poll of a silent node ended"
	ProbePolledQueueReplaced Probe = "queue replaced under a waiting receive"
	ProbeReceiveOvertaken    Probe = "overtaken receive keeps waiting"
	ProbeResponseHeld        Probe = "response delayed until dead letters have arrived"

	// Responses by followers.
	ProbeFollowerResponded     Probe = "follower responded by itself"
	ProbeNoticeIgnoredMemory   Probe = "follower left a response to the leader for lack of memory"
	ProbeNoticeIgnoredDiverged Probe = "diverged follower left a response to the leader"
	ProbeReadAwaitsAnnounced   Probe = "read waits for an entry that a follower may have acknowledged"
	ProbeNoticeWithheld        Probe = "leader responds itself because a queue is near a limit"

	// Flow control.
	ProbeCapacityAwaited Probe = "receive waits for room for its response"
	ProbeResponseReduced Probe = "receive limited to fewer messages under pressure"
	ProbeCreditWithheld  Probe = "credit withheld for lack of response memory"
	ProbeCreditExpired   Probe = "credit reclaimed after its lease"

	// Proposals.
	ProbePendingBytesLimit Probe = "too many pending bytes"
	ProbeEntryPipelined    Probe = "entry pipelined"
	ProbeProposalDropped   Probe = "proposal dropped by raft"
	ProbeProposalLost      Probe = "proposal lost to another leader"
	ProbeOutcomeInSnapshot Probe = "outcome of commands hidden in a snapshot"

	// Work across shards.
	ProbeTransfersSent      Probe = "transfers sent to another shard"
	ProbeTransfersRetried   Probe = "transfers retried"
	ProbeSplitChunkSent     Probe = "chunk of a queue sent to its new shard"
	ProbeSplitSendThrottled Probe = "send throttled while its queue is copied"
	ProbeCutoverSubmitted   Probe = "cutover submitted"
	ProbeCutoverWait        Probe = "request waits for a queue that changes its shard"

	// Leadership and time.
	ProbeLeaderDeposed              Probe = "leader deposed"
	ProbeLeaderSteppedDown          Probe = "leader steps down because of its clock or disk"
	ProbeSilentLeaderForgotten      Probe = "silent leader forgotten by a node that may not stand for election"
	ProbeExitedLeaderForgotten      Probe = "leader forgotten because its process has ended"
	ProbeFastElection               Probe = "election started because the leader exited"
	ProbeLeadershipToPreferred      Probe = "leadership transferred to the preferred node"
	ProbeLeadershipBeforeShutdown   Probe = "leadership transferred before shutdown"
	ProbeLeadershipDeclinedClock    Probe = "leadership declined because of the clock"
	ProbeLeadershipDeclinedShutdown Probe = "leadership declined before the node stops"
	ProbeQuiesced                   Probe = "shard falls asleep"
	ProbeQuiescedLeaderLost         Probe = "sleeping shard has lost its leader"
	ProbeQuiescedLeaderNotified     Probe = "sleeping leader notified by a follower"
	ProbeQuiescedLeaderWoken        Probe = "sleeping leader woken by a peer"
	ProbeWallClockSet               Probe = "wall clock set"

	// Replication.
	ProbeNewerFrameDropped         Probe = "frame of a newer format dropped"
	ProbeMalformedFrameDropped     Probe = "malformed frame dropped"
	ProbeDuplicateAppendSuppressed Probe = "entries not sent twice in a tick"
	ProbeEntriesDroppedDiskFull    Probe = "entries dropped because the disk is full"
	ProbeRemovedMemberMessage      Probe = "raft message of a removed member dropped"
	ProbeEarlierMemberMessage      Probe = "raft message of or for an earlier member dropped"
	ProbeStaleIncarnationMessage   Probe = "raft message of a stale incarnation"
	ProbePeerRolledBack            Probe = "peer rolled back"
	ProbeReplicaDiverged           Probe = "replica diverged"
	ProbeFormatUpgradeBlocked      Probe = "newer format waits for a member"
	ProbeFormatUpgraded            Probe = "format upgraded"

	// Snapshots.
	ProbeSnapshotSent             Probe = "snapshot sent"
	ProbeSnapshotForgotten        Probe = "snapshot forgotten by its receiver"
	ProbeSnapshotAbandoned        Probe = "snapshot abandoned"
	ProbeSnapshotRejectedDiskFull Probe = "snapshot rejected because the disk is full"
	ProbeSnapshotRedundant        Probe = "snapshot sent to a node that has it"
	ProbeSnapshotStaleTerm        Probe = "snapshot of an earlier leader rejected"
	ProbeSnapshotInstalled        Probe = "snapshot installed"
	ProbeSnapshotInstalledOnJoin  Probe = "snapshot installed by a node that joins"

	// Membership.
	ProbeLeaderSelfRemoval     Probe = "leader asked to remove itself"
	ProbeRemovalTooFewVoters   Probe = "removal rejected because too few voters would remain"
	ProbeRemovalLosesQuorum    Probe = "removal rejected because it would lose the quorum"
	ProbeLearnerPromoted       Probe = "learner promoted"
	ProbeMemberChangeReapplied Probe = "membership change applied again after a restart"
	ProbeMemberChangeUndecided Probe = "membership change left undecided by its leader"
	ProbeRemovalNoticeReceived Probe = "removed node told so by a member"
	ProbeCommitSentByRemoved   Probe = "removed node tells a member what is committed"
	ProbeCommitLearnedFromVote Probe = "member learns what is committed from one that asks for its vote"
	ProbeRejoined              Probe = "removed node rejoins as a new member"
	ProbeShardRecovered        Probe = "shard recovered"
)

// Probes lists every [Probe], in order of declaration.
var Probes = [...]Probe{
	ProbeKeptForRetry, ProbeMessagesReleased, ProbeSendDeduplicated, ProbeQueueSizeLimit, ProbeSmallQueueAdmitted, ProbeSendRejectedLowDisk,
	ProbeSubscriberLimit,
	ProbeLeaderAnnounced, ProbeForwardStaleTerm, ProbeForwardDuplicated, ProbeForwardToNonLeader, ProbeOrphanedPollEnded,
	ProbePolledQueueReplaced, ProbeReceiveOvertaken, ProbeResponseHeld,
	ProbeFollowerResponded, ProbeNoticeIgnoredMemory, ProbeNoticeIgnoredDiverged, ProbeReadAwaitsAnnounced, ProbeNoticeWithheld,
	ProbeCapacityAwaited, ProbeResponseReduced, ProbeCreditWithheld, ProbeCreditExpired,
	ProbePendingBytesLimit, ProbeEntryPipelined, ProbeProposalDropped, ProbeProposalLost, ProbeOutcomeInSnapshot,
	ProbeTransfersSent, ProbeTransfersRetried, ProbeSplitChunkSent, ProbeSplitSendThrottled, ProbeCutoverSubmitted, ProbeCutoverWait,
	ProbeLeaderDeposed, ProbeLeaderSteppedDown, ProbeSilentLeaderForgotten, ProbeExitedLeaderForgotten, ProbeFastElection,
	ProbeLeadershipToPreferred, ProbeLeadershipBeforeShutdown, ProbeLeadershipDeclinedClock, ProbeLeadershipDeclinedShutdown, ProbeQuiesced,
	ProbeQuiescedLeaderLost, ProbeQuiescedLeaderNotified, ProbeQuiescedLeaderWoken, ProbeWallClockSet,
	ProbeNewerFrameDropped, ProbeMalformedFrameDropped, ProbeDuplicateAppendSuppressed, ProbeEntriesDroppedDiskFull,
	ProbeRemovedMemberMessage, ProbeEarlierMemberMessage, ProbeStaleIncarnationMessage, ProbePeerRolledBack, ProbeReplicaDiverged,
	ProbeFormatUpgradeBlocked, ProbeFormatUpgraded,
	ProbeSnapshotSent, ProbeSnapshotForgotten, ProbeSnapshotAbandoned, ProbeSnapshotRejectedDiskFull, ProbeSnapshotRedundant,
	ProbeSnapshotStaleTerm, ProbeSnapshotInstalled, ProbeSnapshotInstalledOnJoin,
	ProbeLeaderSelfRemoval, ProbeRemovalTooFewVoters, ProbeRemovalLosesQuorum, ProbeLearnerPromoted, ProbeMemberChangeReapplied,
	ProbeMemberChangeUndecided, ProbeRemovalNoticeReceived, ProbeCommitSentByRemoved, ProbeCommitLearnedFromVote, ProbeRejoined,
	ProbeShardRecovered,
}

func (r *Replica) probe(p Probe) { r.env.Host.Probe(string(p)) }

package queue

// Probes lists the coverage probes of this package: rare situations that a simulation sweep is expected to reach. See [Config].
var Probes = [...]string{
	ProbeDuplicate, ProbeDedupReused, ProbeAttemptRetried, ProbeNotRetryable, ProbeAttemptReused, ProbeExpiredHandle, ProbeDelayIncreased,
	ProbeSweepEnded, ProbeGroupCacheCleared, ProbeStepEnded, ProbeManySteps,
	ProbeStaleHandle, ProbeGoneHandle, ProbeForeignHandle, ProbeInFlightLimit, ProbeInFlightExceeded, ProbeHiddenAgain,
	ProbeOvertakes, ProbeExpiredInFlight, ProbeExpiredDelayed, ProbeExpiredBulk,
	ProbePurgedInFlight, ProbeNameRejected, ProbeRecreated, ProbeReleased, ProbeExpiredMoved,
	ProbeExpiredLetter, ProbeExpiredLetterInGroup, ProbeRejectedCancelled,
	ProbeDeadLetter, ProbeDeadLetterExpired, ProbeNoDeadLetterQueue, ProbeDeadLetterDenied, ProbeMovesEndReceive,
	ProbeTransferStarted, ProbeMoveRejected, ProbeDuplicateAccept, ProbeDuplicateSettle,
	ProbeUndeleted, ProbeKeptExpired, ProbeKeptEvicted,
	ProbeReturned, ProbeReturnDeleted, ProbeReturnPurged, ProbeReturnExpired, ProbeTaskWaits, ProbeTaskWaitsForFlight, ProbeTaskFailed,
	ProbeCancelling,
	ProbeFreshPicked, ProbeWithdrawn, ProbeMigrated, ProbeMigrationAbandoned, ProbeArrived, ProbeForwarded,
	ProbeDuplicatePublish, ProbeCopyForwarded, ProbeCopyDeadLettered, ProbeTransferHeld, ProbeOverflowReturned,
	ProbeBackoff, ProbePausedReceive, ProbePauseEnded, ProbeLimitedReceive, ProbeRetriedNow,
}

// The probes of the state machine.
const (
	ProbeDuplicate         = "queue: duplicate send"
	ProbeDedupReused       = "queue: deduplication ID reused after its window"
	ProbeAttemptRetried    = "queue: receive attempt retried"
	ProbeNotRetryable      = "queue: retried receive rejected because a message had changed or timed out"
	ProbeAttemptReused     = "queue: receive attempt ID reused for a new receive"
	ProbeExpiredHandle     = "queue: handle of a FIFO message that is visible again"
	ProbeDelayIncreased    = "queue: messages delayed again after the queue's delay increased"
	ProbeSweepEnded        = "queue: deduplication cleanup hit the per-entry limit"
	ProbeStepEnded         = "queue: changed attributes take effect in steps"
	ProbeManySteps         = "queue: changed attributes take more than two steps"
	ProbeGroupCacheCleared = "queue: message group cache cleared"
	ProbeBackoff           = "queue: retry backoff added to a visibility timeout"
	ProbePausedReceive     = "queue: receive from a paused queue"
	ProbePauseEnded        = "queue: timed pause ended"
	ProbeLimitedReceive    = "queue: receive at a delivery limit"
	ProbeRetriedNow        = "queue: messages in backoff retried on request"

	ProbeStaleHandle          = "queue: handle of an earlier delivery"
	ProbeGoneHandle           = "queue: handle of a removed message"
	ProbeForeignHandle        = "queue: handle of another queue or incarnation"
	ProbeInFlightLimit        = "queue: receive at the in-flight limit"
	ProbeInFlightExceeded     = "queue: more in flight than the limit"
	ProbeHiddenAgain          = "queue: visible message hidden again with its latest handle"
	ProbeOvertakes            = "queue: message received before fresh ones"
	ProbeExpiredInFlight      = "queue: message expired in flight"
	ProbeExpiredDelayed       = "queue: message expired before its delay was over"
	ProbeExpiredBulk          = "queue: many messages expired at once"
	ProbePurgedInFlight       = "queue: purge with messages in flight"
	ProbeNameRejected         = "queue: name of a recently deleted queue rejected"
	ProbeRecreated            = "queue: deleted queue recreated"
	ProbeReleased             = "queue: delivery released"
	ProbeDeadLetter           = "queue: message moved to its dead-letter queue"
	ProbeDeadLetterExpired    = "queue: message expired when it was moved to its dead-letter queue"
	ProbeDeadLetterDenied     = "queue: message delivered because its dead-letter queue denies the move"
	ProbeNoDeadLetterQueue    = "queue: message delivered because its dead-letter queue is missing or of the other type"
	ProbeMovesEndReceive      = "queue: receive ended at its dead-letter limit"
	ProbeTransferStarted      = "queue: message put into an outbox"
	ProbeMoveRejected         = "queue: incoming transfer rejected"
	ProbeDuplicateAccept      = "queue: duplicate incoming transfer"
	ProbeDuplicateSettle      = "queue: transfer settled twice"
	ProbeUndeleted            = "queue: kept message restored"
	ProbeKeptExpired          = "queue: kept messages expired"
	ProbeKeptEvicted          = "queue: kept messages evicted"
	ProbeReturned             = "queue: rejected message returned to its queue"
	ProbeReturnDeleted        = "queue: rejected message of a deleted queue"
	ProbeReturnPurged         = "queue: rejected message of a purged queue"
	ProbeReturnExpired        = "queue: rejected message past its retention"
	ProbeTaskWaits            = "queue: move task waits for the outboxes"
	ProbeTaskWaitsForFlight   = "queue: move task waits for messages in flight"
	ProbeTaskFailed           = "queue: move task failed"
	ProbeCancelling           = "queue: move task cancelled with messages in transfer"
	ProbeExpiredLetter        = "queue: dead letter with a message group ID expired"
	ProbeExpiredLetterInGroup = "queue: dead letter of a FIFO queue expired"
	ProbeFreshPicked          = "queue: message moved from the middle of a fresh run"
	ProbeRejectedCancelled    = "queue: transfer rejected after its move task was cancelled"
	ProbeWithdrawn            = "queue: transfer withdrawn because its move task failed"
	ProbeMigrated             = "queue: migrated to a new shard"
	ProbeMigrationAbandoned   = "queue: purged or deleted during its migration"
	ProbeArrived              = "queue: migrated from the parent shard"
	ProbeForwarded            = "queue: transfer forwarded to a later shard"
	ProbeTransferHeld         = "queue: transfer held behind those that pass an old shard"
	ProbeExpiredMoved         = "queue: moved message expired by its original send time"

	ProbeDuplicatePublish = "topic: duplicate message"
	ProbeCopyForwarded    = "topic: copy forwarded to a later shard"
	ProbeCopyDeadLettered = "topic: copy sent to its dead-letter queue"
	ProbeOverflowReturned = "topic: overflow returned by its dead-letter queue"
)

func (m *Machine) probe(name string) {
	if m.config.Probe != nil {
		m.config.Probe(name)
	}
}

package queue

// Probes lists the coverage probes of this package: rare situations that a simulation sweep is expected to reach. See [Config].
var Probes = [...]string{
	probeDuplicate, probeDedupReused, probeAttemptRetried, probeNotRetryable, probeAttemptReused, probeExpiredHandle, probeDelayIncreased,
	probeSweepEnded, probeGroupCacheCleared, probeStepEnded, probeManySteps,
	probeStaleHandle, probeGoneHandle, probeForeignHandle, probeInFlightLimit, probeInFlightExceeded, probeHiddenAgain,
	probeOvertakes, probeExpiredInFlight, probeExpiredDelayed, probeExpiredBulk, probeTimeStopped,
	probePurgedInFlight, probeNameRejected, probeRecreated, probeReleased, probeExpiredMoved,
	probeExpiredLetter, probeExpiredLetterInGroup, probeRejectedCancelled,
	probeDeadLetter, probeDeadLetterExpired, probeNoDeadLetterQueue, probeDeadLetterDenied, probeMovesEndReceive,
	probeTransferStarted, probeMoveRejected, probeDuplicateAccept, probeDuplicateSettle,
	probeReturned, probeReturnDeleted, probeReturnPurged, probeReturnExpired, probeTaskWaits, probeTaskWaitsForFlight, probeTaskFailed,
	probeCancelling,
	probeFreshPicked, probeWithdrawn, probeMigrated, probeMigrationAbandoned, probeArrived, probeForwarded,
	probeDuplicatePublish, probeDeliveryForwarded, probeDeliveryDeadLettered,
}

const (
	probeDuplicate         = "queue: duplicate send"
	probeDedupReused       = "queue: deduplication ID reused after its window"
	probeAttemptRetried    = "queue: receive attempt retried"
	probeNotRetryable      = "queue: retried receive rejected because a message had changed"
	probeAttemptReused     = "queue: receive attempt ID reused for a new receive"
	probeExpiredHandle     = "queue: handle of a FIFO message that is visible again"
	probeDelayIncreased    = "queue: messages delayed again after the queue's delay increased"
	probeSweepEnded        = "queue: deduplication cleanup hit the per-entry limit"
	probeStepEnded         = "queue: changed attributes take effect in steps"
	probeManySteps         = "queue: changed attributes take more than two steps"
	probeGroupCacheCleared = "queue: message group cache cleared"

	probeStaleHandle          = "queue: handle of an earlier delivery"
	probeGoneHandle           = "queue: handle of a removed message"
	probeForeignHandle        = "queue: handle of another queue or incarnation"
	probeInFlightLimit        = "queue: receive at the in-flight limit"
	probeInFlightExceeded     = "queue: more in flight than the limit"
	probeHiddenAgain          = "queue: visible message hidden again with its latest handle"
	probeOvertakes            = "queue: message received before fresh ones"
	probeExpiredInFlight      = "queue: message expired in flight"
	probeExpiredDelayed       = "queue: message expired before its delay was over"
	probeExpiredBulk          = "queue: many messages expired at once"
	probeTimeStopped          = "queue: due timers hit the per-entry limit"
	probePurgedInFlight       = "queue: purge with messages in flight"
	probeNameRejected         = "queue: name of a recently deleted queue rejected"
	probeRecreated            = "queue: deleted queue recreated"
	probeReleased             = "queue: delivery released"
	probeDeadLetter           = "queue: message moved to its dead-letter queue"
	probeDeadLetterExpired    = "queue: message expired when it was moved to its dead-letter queue"
	probeDeadLetterDenied     = "queue: message delivered because its dead-letter queue denies the move"
	probeNoDeadLetterQueue    = "queue: message delivered because its dead-letter queue is missing or of the other type"
	probeMovesEndReceive      = "queue: receive ended at its dead-letter limit"
	probeTransferStarted      = "queue: message put into an outbox"
	probeMoveRejected         = "queue: incoming transfer rejected"
	probeDuplicateAccept      = "queue: duplicate incoming transfer"
	probeDuplicateSettle      = "queue: transfer settled twice"
	probeReturned             = "queue: rejected message returned to its queue"
	probeReturnDeleted        = "queue: rejected message of a deleted queue"
	probeReturnPurged         = "queue: rejected message of a purged queue"
	probeReturnExpired        = "queue: rejected message past its retention"
	probeTaskWaits            = "queue: move task waits for the outboxes"
	probeTaskWaitsForFlight   = "queue: move task waits for messages in flight"
	probeTaskFailed           = "queue: move task failed"
	probeCancelling           = "queue: move task cancelled with messages in transfer"
	probeExpiredLetter        = "queue: dead letter with a message group ID expired"
	probeExpiredLetterInGroup = "queue: dead letter of a FIFO queue expired"
	probeFreshPicked          = "queue: message moved from the middle of a fresh run"
	probeRejectedCancelled    = "queue: transfer rejected after its move task was cancelled"
	probeWithdrawn            = "queue: transfer withdrawn because its move task failed"
	probeMigrated             = "queue: migrated to a new shard"
	probeMigrationAbandoned   = "queue: purged or deleted during its migration"
	probeArrived              = "queue: migrated from the parent shard"
	probeForwarded            = "queue: transfer forwarded to a later shard"
	probeExpiredMoved         = "queue: moved message expired by its original send time"

	probeDuplicatePublish     = "topic: duplicate message"
	probeDeliveryForwarded    = "topic: copy forwarded to a later shard"
	probeDeliveryDeadLettered = "topic: copy sent to its dead-letter queue"
)

func (m *Machine) probe(name string) {
	if m.config.Probe != nil {
		m.config.Probe(name)
	}
}

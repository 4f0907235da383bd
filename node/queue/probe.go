package queue

// Marks lists the coverage probes of this package: rare situations that a simulation sweep is expected to reach. See [Config].
var Marks = [...]string{
	probeDuplicate, probeDedupReused, probeAttemptRetried, probeNotRetryable, probeAttemptOver, probeExpiredHandle, probeDelayIncreased,
	probeSweepEnded, probeGroupsForgotten, probeStepEnded, probeManySteps,
	probeStaleHandle, probeGoneHandle, probeForeignHandle, probeInFlightLimit, probeInFlightExceeded, probeHiddenAgain,
	probeOvertakes, probeExpiredInFlight, probeExpiredDelayed, probeExpiredBulk, probeTimeStopped,
	probePurgedInFlight, probeNameRejected, probeRecreated, probeReleased, probeExpiredMoved,
	probeExpiredLetter, probeExpiredLetterInGroup, probeRejectedCancelled,
	probeDeadLetter, probeDeadLetterExpired, probeNoDeadLetterQueue, probeDeadLetterDenied, probeMovesEndReceive,
	probeTransferStarted, probeMoveRejected, probeAcceptedBefore, probeSettledBefore,
	probeReturned, probeReturnDeleted, probeReturnPurged, probeReturnExpired, probeTaskWaits, probeTaskWaitsForFlight, probeTaskFailed,
	probeCancelling,
	probeFreshPicked, probeWithdrawn, probeLeft, probeLeftNothing, probeArrived, probeForwarded,
}

const (
	probeDuplicate       = "queue: duplicate send"
	probeDedupReused     = "queue: deduplication id used again after its window"
	probeAttemptRetried  = "queue: receive attempt repeated"
	probeNotRetryable    = "queue: receive attempt id refused because one of its messages was changed"
	probeAttemptOver     = "queue: receive attempt id used again for a fresh receive"
	probeExpiredHandle   = "queue: handle of a FIFO message that is visible again"
	probeDelayIncreased  = "queue: messages delayed by a longer delay of their queue"
	probeSweepEnded      = "queue: more was to be forgotten than an entry may do"
	probeStepEnded       = "queue: changed attributes take effect in steps"
	probeManySteps       = "queue: changed attributes take more than two steps"
	probeGroupsForgotten = "queue: message groups forgotten in memory"

	probeStaleHandle          = "queue: handle of an earlier delivery"
	probeGoneHandle           = "queue: handle of a message that is gone"
	probeForeignHandle        = "queue: handle of another queue or incarnation"
	probeInFlightLimit        = "queue: receive at the in-flight limit"
	probeInFlightExceeded     = "queue: more in flight than the limit"
	probeHiddenAgain          = "queue: visible-again message hidden by its last handle"
	probeOvertakes            = "queue: message received before fresh ones"
	probeExpiredInFlight      = "queue: message expired in flight"
	probeExpiredDelayed       = "queue: message expired before its delay was over"
	probeExpiredBulk          = "queue: many messages expired at once"
	probeTimeStopped          = "queue: more was due than an entry may do"
	probePurgedInFlight       = "queue: purge with messages in flight"
	probeNameRejected         = "queue: name of a deleted queue refused"
	probeRecreated            = "queue: name created again"
	probeReleased             = "queue: delivery released"
	probeDeadLetter           = "queue: message moved to its dead-letter queue"
	probeDeadLetterExpired    = "queue: message expired when it was moved to its dead-letter queue"
	probeDeadLetterDenied     = "queue: message delivered because its dead-letter queue does not allow the move any more"
	probeNoDeadLetterQueue    = "queue: message delivered because its dead-letter queue is missing or of the other type"
	probeMovesEndReceive      = "queue: receive ended by as many moves as it may make"
	probeTransferStarted      = "queue: message put into an outbox"
	probeMoveRejected         = "queue: move from another shard refused"
	probeAcceptedBefore       = "queue: move from another shard accepted before"
	probeSettledBefore        = "queue: move to another shard settled before"
	probeReturned             = "queue: refused message back in its queue"
	probeReturnDeleted        = "queue: refused message of a queue that was deleted"
	probeReturnPurged         = "queue: refused message of a queue that was purged"
	probeReturnExpired        = "queue: refused message past its retention"
	probeTaskWaits            = "queue: move task waits for the outboxes"
	probeTaskWaitsForFlight   = "queue: move task waits for messages in flight"
	probeTaskFailed           = "queue: move task failed"
	probeCancelling           = "queue: move task cancelled with messages on their way"
	probeExpiredLetter        = "queue: dead letter with a message group id expired"
	probeExpiredLetterInGroup = "queue: dead letter of a FIFO queue expired"
	probeFreshPicked          = "queue: message moved from the midst of fresh ones"
	probeRejectedCancelled    = "queue: move refused after its task was cancelled"
	probeWithdrawn            = "queue: move withdrawn because its task has failed"
	probeLeft                 = "queue: left for a later shard"
	probeLeftNothing          = "queue: purged or deleted while it was copied to a later shard"
	probeArrived              = "queue: came from another shard"
	probeForwarded            = "queue: move passed on to a later shard"
	probeExpiredMoved         = "queue: message from another queue expired by its first sent time"
)

func (m *Machine) probe(name string) {
	if m.config.Mark != nil {
		m.config.Mark(name)
	}
}

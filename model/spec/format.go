package spec

// Feature gates: the first data format in which a log entry has each behavior. The specification does not import the server's table, so
// that a wrong gate in the server causes a violation.
const (
	formatBoundedSteps          = 2 // retention and a new FIFO delay take effect in bounded steps
	formatCreateQueueComparison = 2 // CreateQueue compares tags, and compares policies by meaning
	formatPolicyConditions      = 2 // AddPermission accepts a policy with conditions that format 1 did not support
	formatAtomicFIFOBatches     = 2 // a FIFO queue accepts all messages of a batch or none
	formatStrictReceiveRetries  = 2 // a retried receive is rejected after a delete or a visibility change
	formatNamedHandles          = 2 // the receipt handles of a deleted queue are recognized
	formatRedriveAllowCheck     = 2 // the RedriveAllowPolicy is checked for every dead letter
	formatOriginalSentTime      = 2 // a FIFO dead letter keeps its SentTimestamp
	formatExpiredDeadLetters    = 2 // a dead letter that arrives past its retention period counts as expired
	formatTaskCursor            = 2 // a step of a move task examines a bounded number of messages
	formatTaskAwaitsInFlight    = 2 // a move task counts in-flight messages and waits for them
	formatTaskGroupTransfers    = 2 // a move task may have several messages of one FIFO group in transfer

	formatGroupedExpiryLimit = 3 // a step expires fewer messages if they have a message group

	formatSavedFirstSent = 4 // a backup has the SentTimestamp of a message on its way to a FIFO dead-letter queue

	formatUncountedRelease = 5 // a release undoes its receive, even after the visibility timeout
	formatCatchUp          = 5 // the copies behind a late one are late too, and none of them counts toward a size limit
	formatRefusalCauses    = 5 // rejections have causes, and subscriptions count their copies
	formatUncountedSubject = 5 // a copy's subject does not count toward MaximumMessageSize
	formatCopyRedrive      = 5 // a subscription's dead letter has the subscribed queue as its source
	formatWildcardEscapes  = 5 // a backslash in a filter's wildcard is an escape
	formatAllSizesKnown    = 5 // a queue tracks the size of every new message

	formatSelectedFilterRules = 6 // a filter policy can select the rules of format 4
	formatRetryBackoff        = 6 // a tag sets a queue's retry backoff
	formatVisibilityModes     = 6 // a batch of visibility changes has a mode
	formatSortedImports       = 6 // messages that an import restores to an empty queue in send order expire like sent ones
	formatEntryShards         = 6 // a move starts at its target's entry shard, even from a later shard that the name has since left

	formatDueSteps       = 7 // all due work has a budget, and what exceeds it is late
	formatRetryLine      = 7 // redeliveries alternate with new messages
	formatReturnAsNew    = 7 // a rejected transfer does not turn a new message of a standard queue into a redelivery
	formatDeliveryLimits = 7 // tags set a delivery rate and an in-flight limit, and the backoff is a state of its own

	formatDeliveredDeadLetters = 8 // a dead letter is delivered from its new queue before it moves again
	formatTaskScanCost         = 8 // a step of a move task that ends at its scan limit counts as that many due messages
	formatRetentionStart       = 8 // a message whose retention period did not start at its SentTimestamp says when it did
	formatTenantWaits          = 8 // a tenant of a fair queue waits for the messages that it holds
	formatTypedValues          = 8 // settings accept 500MB and 5min, and an invalid tag leaves its setting unchanged
	formatLongDelays           = 8 // a tag allows delays of over 15 minutes
	formatImportedDelays       = 8 // an imported message waits no longer than the delay with which it was sent
	formatDelayedRetries       = 8 // a tag makes visibility changes start a backoff
	formatSpentTokens          = 8 // a new delivery rate does not refill the bucket

	formatEqualSettings = 9 // CreateQueue accepts another spelling of a setting that is in effect
	formatFairShare     = 9 // a tag makes the tenants of a fair queue share deliveries instead of consumers
	formatExactSizes    = 9 // a removed message counts with its own size, unless it is deleted with the handle of an earlier format
	formatMigratedTasks = 9 // a move task stops waiting for transfers when its queue arrives in a new shard

	formatListedDeduplication = 9 // an imported message does not count as a recent send

	formatKeptOverflow  = 10 // a size limit drops no copy
	formatRawAttributes = 10 // a raw copy may have more than ten attributes
)

// MayDropCopies reports whether a format drops copies for a size limit, or for the number of their attributes.
func MayDropCopies(format byte) bool { return format < max(formatKeptOverflow, formatRawAttributes) }

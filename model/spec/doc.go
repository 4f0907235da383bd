// Package spec is the executable specification of a shard, and the checker that replays a raft log against it.
//
// A [Spec] holds queues and messages as plain in-memory data and has one method per API action. It favors obviousness over speed.
// [Spec.Step] takes a command, its replicated time and the response that the server gave, and reports which guarantee a wrong
// response violates. The server chooses message IDs, receipt handles and sequence numbers; the specification determines everything
// else, including which message a receive returns.
//
// [Replay] matches the operations of a history to the commands in its log and runs each shard's log through a Spec. [Resolve] uses
// the same matching to recover unknown outcomes for the other checkers, and [Story] extracts the steps that concern one message or
// queue for the report of a failed run. The remaining exported constants and functions are rules of SQS that the other checkers
// share.
//
// The files, in reading order:
//
//	spec.go        the Spec type, request dispatch and response comparison
//	state.go       queues, messages and deliveries
//	format.go      the behaviors that depend on the data format
//	time.go        advancing replicated time
//	step.go        due messages, handled in bounded steps
//	catalog.go     creating, listing, purging and deleting queues
//	attributes.go  queue attributes and message counters
//	tags.go        tags and permissions
//	batch.go       the results of batch requests
//	send.go        sends
//	scheduled.go   long delays
//	dedup.go       FIFO deduplication and sequence numbers
//	receive.go     receives
//	turns.go       round-robin scheduling of message groups
//	groups.go      ordering within FIFO message groups
//	attempt.go     receives retried with a ReceiveRequestAttemptId
//	handle.go      deletes and visibility changes
//	backoff.go     retry backoff
//	pause.go       paused queues
//	delivery_limits.go  the delivery rate and the in-flight limit
//	peek.go        listing messages without receiving them
//	discard.go     deleting listed messages by position
//	kept.go        keeping deleted messages, and restoring them
//	redrive.go     redrive policies and dead-letter queues
//	task_*.go      move tasks
//	transfer.go    transfers of messages between shards
//	handover.go    the numbering of transfers and copies
//	topic.go       topics
//	subscription.go  their subscriptions
//	filter.go      filter policies
//	publish.go     publishing, and deduplication in FIFO topics
//	copies.go      the copies of published messages, on their way to queues
//	refusal.go     which copies a queue rejects, and how their subscriptions count them
//	policy.go      whether a queue's policy allows a topic
//	size.go        size limits and late copies
//	split.go       shard splits
//	reroute.go     the routes of transfers after a split
//	admission_*.go decisions outside the log: limits, the queues that a request names, listings and the order of long polls
//	reading.go     statistics read through the admin API
//	backup_*.go    the contents of a backup
//	restore.go     messages that an import restores
//	recovery.go    rollbacks and recoveries
//	clone.go       the state snapshots that rollbacks restore
//	repair_*.go    the state after a repair
//	replay_*.go    log replay: matching, overdue reads, unknown outcomes, undeleted messages and stories
package spec

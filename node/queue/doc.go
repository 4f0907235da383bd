// Package queue is the replicated state machine of one shard: the queues, their messages, and the effect of every log command on them.
//
// A [Machine] is deterministic. Replicas that have applied the same log hold the same bytes in their stores, whether or not they
// restarted along the way. Every input that could differ between replicas, namely time, randomness and settings, is chosen
// by the leader and recorded in the log entry as a [Stamp]. The package does not use raft, sockets, clocks or goroutines.
//
// # Applying the log
//
// A command is either an SQS request from package wire or one of the internal ...Command types; machine_commands.go lists them all. Package
// wire has already validated the request itself. Whatever depends on the queue is validated here, when the command is applied.
//
//	for each entry:
//		m.Begin(stamp)      // advance the clock and fire the timers that are due
//		m.Apply(cmd, want)  // once per command
//	m.Flush()               // write the counters; the caller can now commit the store's batch
//
// [Machine.Read] serves read-only requests without a log entry. [Machine.Changed] reports the queues in which messages became
// available, which is how the leader wakes long polls without polling. A storage error or a violated invariant stops the machine
// permanently; see [Machine.Err].
//
// A new data format may change what a command does. Each entry is applied by the rules of the format that it was written in, so a
// newer binary replays an older log with the original results (see the feature gates in package codec).
//
// # Messages
//
// Each message has an ordinal, its sequence number in the queue's send order. Store keys and receipt handles refer to messages by
// ordinal. The message record, which contains the body, is written once and deleted once. The few bytes that change, such as the
// receive count and the visibility deadline, are a separate record in one of four indexes:
//
//	state      meaning                                index
//	fresh      no group, no delay, never received     none: only ranges of ordinals are stored
//	visible    available to receives                  by message group, then ordinal
//	in flight  received; its timeout or backoff runs  by ordinal; in memory also by deadline
//	delayed    its delay has not ended                by the end of the delay
//
// Most messages are fresh until their first receive, so a backlog normally needs neither memory nor an index. A message with a delay
// of over 15 minutes waits in a second range of ordinals, and enters the send order when it is due (message_scheduled.go).
//
// A receipt handle encodes the queue's nonce, the ordinal and a token. The nonce is drawn at random when the queue is created and the
// token at every receive, so a handle from an earlier receive, an earlier queue of the same name or another queue never matches.
// A handle also carries the message's size, and then has a hash of the token and that size in place of the token
// (request_receipt_handle.go).
//
// Each queue keeps its messages in its own key range, called a keyspace (package keys). A purge assigns a new keyspace and removes the old
// one with a single range deletion. A queue can also keep the records of its deleted messages there (message_kept.go).
//
// # Groups and turns
//
// One mechanism orders both standard and FIFO queues. The messages of a message group are received in send order. A group is ready
// when it has a receivable message, and ready groups take turns, least recently served first. A group that becomes ready joins the end
// of the line. The order of turns is replicated state, so the log alone determines which messages a receive returns.
//
//	queue     a turn yields                              a message in flight
//	standard  one message                                is skipped
//	FIFO      all the group's messages that are ready    blocks the messages behind it in its group
//
// In a standard queue this keeps one group's backlog from delaying the others (fair queues, sqs-semantics 4.9). Messages without a group
// ID share one extra group. Redeliveries wait in a second line, which alternates with the first (order_turn.go). A group that holds many
// messages queues further back, so that its slow jobs do not occupy every consumer (order_tenant.go).
//
// A FIFO group has no lock that could leak or be released early. It is blocked exactly as long as one of its messages is in flight or in
// transfer to another shard (sqs-semantics 4.4). A FIFO queue also stores deduplication IDs and receive attempt IDs for five minutes.
// Lookups compare timestamps, so deleting expired records only reclaims space and can be done lazily (dedup.go).
//
// # Time
//
// The machine's clock is the highest timestamp of any entry applied so far, so it never goes backwards. [Machine.Begin] advances the
// clock and fires due timers in time order: visibility timeouts and delays end, messages expire, and move tasks take their next step.
//
// An entry has a budget for that work. A queue with more due messages falls behind, and catches up in steps between the commands of all
// queues (machine_step.go). A message keeps its state until a step reaches it, so its index decides whether it is hidden, and not its
// deadline.
//
// # Moves and transfers
//
// A receive moves a message that has reached its maximum receive count to the dead-letter queue. A move task moves messages out of a
// dead-letter queue at a limited rate. Within a shard, a move is atomic. A move to another shard is a transfer: three idempotent commands
// that pass the message through an outbox on the source shard and an inbox on the target shard (transfer.go). The source shard's leader
// drives transfers with [Machine.TransferTargets] and [Machine.NextTransfers].
//
// # Topics
//
// A topic is stored like a queue without messages, and has subscriptions instead. A Publish appends one copy of its message per matching
// subscription to the outboxes, from where it reaches the queue as a transfer (topic_copy.go).
//
// A topic's message on its way to a queue is always called a copy. A delivery hands a message to a consumer.
//
// # Shard splits, backups and repair
//
// When a shard splits, its queues migrate to the new shard one at a time. A queue stays available while its keys are copied, and is frozen
// only for the cutover (split.go). A backup reads every shard at a numbered barrier, so it contains a message in transfer exactly once
// (backup_barrier.go). [Machine.Check] verifies that the store is consistent, and [Repair] rebuilds a consistent store from the keys that
// survived a corruption.
//
// # Memory and cost
//
// The machine keeps in memory the attributes and counters of each queue, the state (not the body) of each message in flight, a bounded
// cache of groups, bounded summaries of the other groups (store_bloom_filter.go, store_singletons.go), and the first page of each ordered
// set in the store (package set). Because it knows the head of every set and the gaps between messages (package gaps), a command scans
// neither the backlog nor the tombstones of deleted keys. work_test.go enforces that. These costs do grow with the data:
//
//   - firing timers, with the number of queues that become due in one entry;
//   - [Open], with the number of queues and of messages in flight;
//   - the first scan across a gap after Open, a scan across the removed middle of a set, and a split's copy, with the tombstones that
//     the store has not compacted yet.
//
// Totals, listings and splits use in-memory indexes (machine_indexes.go), so their cost does not grow with the queues that they do not
// return.
//
// # Cold records
//
// A backlog can exceed memory, so any record that is not recent (prefetch_recency.go) may have to come from a slow device. The machine
// describes such reads to its host, which runs them concurrently and off the event loop. A receive leaves its messages [Unread], because
// the state does not depend on them. Records on which it does depend are cached first, by a [Prefetch].
//
// # Files
//
// Start with queue.go and internal/keys. Then read machine.go, which applies the log; machine_step.go, which fires timers; and
// machine_changes.go, which saves and reports changes. A file's prefix names its group:
//
//	a queue and its counters        queue.go
//	applying entries and timers     machine.go, machine_*.go
//	the states of a message         message.go, message_*.go
//	which message a receive gets    order_*.go
//	requests of clients             request_*.go
//	extension settings              setting.go, setting_*.go
//	deduplication and retries       dedup.go, dedup_*.go
//	why messages change queues      move_*.go (dead letters and move tasks, also within a shard)
//	how they reach another shard    transfer.go, transfer_*.go (the outbox and inbox, for moves and for topics' copies)
//	topics and their copies         topic.go, topic_*.go
//	moving a queue to a new shard   split.go, split_*.go
//	state besides queues            shard_*.go
//	requests of operators           admin_*.go
//	backups and imports             backup.go, backup_*.go
//	access to the store             store.go, store_*.go
//	reading cold records in time    prefetch.go, prefetch_*.go
//	detecting corruption            checksum.go, check.go, check_*.go
//	repairing it                    repair.go, repair_*.go
//	encodings                       codec_*.go; testdata/golden pins them all
//
// The packages in internal own their state, and know nothing of the machine:
//
//	keys    the layout of the store
//	set     an ordered set in the store, with its first page in memory
//	gaps    the ordinals without a message, which scans skip
//	heap    the order of timers and of messages in flight
//	recent  the sends whose retries the leader recognizes
package queue

package model

import "sqsd/wire"

// Backup is the content of a backup of all shards.
type Backup struct {
	Name string
	// Barrier is the position of each shard, by shard number. Nothing that a shard did after its position has affected another shard.
	Barrier []Position
	Queues  []BackupQueue
	Topics  []BackupTopic
	// Messages are in file order: each queue's stored messages in send order, then the messages in transfer.
	Messages []BackupMessage
	// Sends are the deduplication IDs. Each FIFO topic has an extra send without one, for its latest sequence number.
	Sends []BackupSend
	// Missing are the shards that a partial backup omits.
	Missing []uint32
	// IsOnline means that a running cluster wrote the backup, so its queues' policies decide where pending copies go.
	IsOnline bool
}

// BackupSend is a deduplication ID in a backup.
type BackupSend struct {
	Queue, DeduplicationID string
	Group                  string // empty if the deduplication scope was the queue
	Sent                   wire.Time
	MessageID              string
	Sequence               string // set only for a topic, whose key is in Queue
}

// BackupQueue is a queue in a backup.
type BackupQueue struct {
	Name             string
	Attributes, Tags wire.Pairs
}

// BackupTopic is a topic in a backup.
type BackupTopic struct {
	Name             string
	Attributes, Tags wire.Pairs
	Subscriptions    []BackupSubscription // sorted by ID
}

// BackupSubscription is a subscription in a backup.
type BackupSubscription struct {
	ID, Endpoint string
	Attributes   wire.Pairs
}

// BackupMessage is a message in a backup.
type BackupMessage struct {
	BackupState
	Attributes, System wire.MessageAttributes
}

// BackupState is the comparable part of a message in a backup.
type BackupState struct {
	Queue, ID       string
	Sent, Due       wire.Time // Due is the end of the delay, or 0 if the delay has elapsed
	FirstSent       wire.Time // set if earlier than Sent
	FirstReceived   wire.Time
	Receives        int
	Group           string
	DeduplicationID string
	Sender          string
	DeadLetterOf    string // name of the source queue
	Body            string
}

// Repair is the content of a single-node server after the repair of its corrupt state.
type Repair struct {
	Backup
	// Unreadable are prefixes of the message bodies that could not be read.
	Unreadable []string
	// Quarantined are the messages in the backup file that the repair has written.
	Quarantined []BackupMessage
	// Affected are the queues that the repair reported to the operator.
	Affected []AffectedQueue
	// Checkpoints are the states that the repair started from, by shard. A shard whose whole log was replayed has none.
	Checkpoints map[uint32]Checkpoint
}

// Checkpoint is the stored state of a shard before a repair.
type Checkpoint struct {
	// Index is the last applied entry. The repair replays the later ones.
	Index uint64
	// UnreadableCopies are the corrupt outbox entries of the shard's topics.
	UnreadableCopies []OutboxEntry
}

// OutboxEntry identifies a transfer by its target shard and its number.
type OutboxEntry struct {
	To     uint32
	Number uint64
}

// AffectedQueue is one line of a repair's report.
type AffectedQueue struct {
	// Name is empty if the repair could not tell which queue lost data.
	Name string
	// Ambiguous means that the queue lost its message count or deduplication IDs, so logged deletes no longer identify their messages.
	Ambiguous bool
}

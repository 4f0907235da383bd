package model

import "sqsd/wire"

// A recovery continues a shard from a replica that may lack the end of the log. A history keeps the discarded commands, because clients and
// other shards have seen their results. A [Rollback] follows them and begins the shard's next era.

// Rollback records that a recovery has discarded the shard's entries after Kept. The observer adds it to the log; no server executes it.
type Rollback struct {
	internal
	Kept Position
	At   int64 // true time in ns
	// Forgotten means that no survivor knew the shard, so the recovery undoes its creation.
	Forgotten bool `json:",omitzero"`
}

func (*Rollback) Action() string { return "Rollback" }

// Recover is the internal command that reconciles a shard with the others after a [Rollback]. The shard numbers its transfers and
// migrations in a new epoch, and sends the unsettled ones again.
type Recover struct {
	internal
	Epoch uint32
	Empty bool     // no replica has survived, so the shard waits for an import
	Moved []string // the queues that have migrated to later shards
}

func (*Recover) Action() string { return "Recover" }

// Remember is the internal command with which an import restores deduplication IDs.
type Remember struct {
	internal
	QueueName string
	Sends     []BackupSend
}

func (*Remember) Action() string { return "Remember" }

func (r *Remember) Resource() wire.Resource { return wire.Queue(r.QueueName) }

// ResetImport is the internal command with which sqsd import --replace empties a waiting shard.
type ResetImport struct{ internal }

func (*ResetImport) Action() string { return "ResetImport" }

// NumbersPerEpoch is the distance between the first transfer or migration numbers of two consecutive epochs.
const NumbersPerEpoch = 1 << 44

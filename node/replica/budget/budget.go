// Package budget divides the memory, log space and due work of one node among its replicas, however many shards splits add. The per-shard
// limits in replica.Config apply as well.
package budget

import "sync/atomic"

const (
	// DefaultDueBatch is the Budget.DueBatch of a server. A slow volume reads that many consecutive messages in about a tick.
	DefaultDueBatch = 1024
	// MaxRetainedEntries bounds the log entries that all replicas retain for lagging members, because the log store indexes each in memory.
	MaxRetainedEntries = 2_000_000
	// minLogShare keeps a node with many shards and a small disk from checkpointing constantly.
	minLogShare = 256 << 10
	// maxChunksInFlight is divided evenly among the snapshots that the node sends, but each snapshot gets at least one chunk.
	maxChunksInFlight = 32
)

// Budget holds a node's limits and what its replicas use. A nil Budget has no limits. A Budget is safe for concurrent use, and lasts for
// one incarnation of the node.
type Budget struct {
	// PendingBytes bounds the commands that wait to be proposed or applied, with the same exceptions as a shard's MaxPendingBytes.
	PendingBytes int
	// CheckpointBytes and KeepBytes are divided evenly among the replicas, and lower the shards' limits of the same names.
	CheckpointBytes, KeepBytes int
	// DueBatch is divided likewise, and lowers queue.Limits.DueBatch for the entries whose due work reads the disk. 0 means no limit.
	DueBatch int

	// Each of these is a sum over the node's replicas.
	replicas  atomic.Int64 // replicas that were opened
	pending   atomic.Int64 // bytes of commands that wait to be proposed or applied
	retained  atomic.Int64 // log entries that are kept only for members that lag
	snapshots atomic.Int64 // outgoing snapshots
	receivers atomic.Int64 // incoming snapshots
	reserved  atomic.Int64 // disk space that the incoming snapshots have yet to take
}

// AddReplica counts a replica that has opened, which shrinks the shares of the others.
func (b *Budget) AddReplica() {
	if b != nil {
		b.replicas.Add(1)
	}
}

// LogLimits lowers a shard's CheckpointBytes and KeepBytes to a replica's share.
func (b *Budget) LogLimits(checkpointBytes, keepBytes int) (checkpoint, keep int) {
	if b == nil {
		return checkpointBytes, keepBytes
	}
	share := func(total int) int { return max(total/int(b.replicas.Load()), minLogShare) }
	return min(checkpointBytes, share(b.CheckpointBytes)), min(keepBytes, share(b.KeepBytes))
}

// DueShare returns a replica's share of DueBatch, or 0 if there is no limit.
func (b *Budget) DueShare() int {
	if b == nil || b.DueBatch == 0 {
		return 0
	}
	return max(b.DueBatch/int(b.replicas.Load()), 1)
}

// AddPending charges the bytes of a command, or returns them if the number is negative.
func (b *Budget) AddPending(bytes int) {
	if b != nil {
		b.pending.Add(int64(bytes))
	}
}

// PendingLimit lowers a shard's limit on pending bytes to what is still unused. Stalled shards therefore always leave a share for the
// others: n shards that fill up together hold about n/(n+1) of the budget.
func (b *Budget) PendingLimit(shardLimit int) int {
	if b == nil {
		return shardLimit
	}
	return min(shardLimit, b.PendingBytes-int(b.pending.Load()))
}

// UnusedEntries returns how many more log entries the replicas may retain for lagging members.
func (b *Budget) UnusedEntries() uint64 {
	if b == nil {
		return MaxRetainedEntries
	}
	return uint64(max(MaxRetainedEntries-b.retained.Load(), 0))
}

// AddSnapshots counts outgoing snapshots that begin, or that end if n is negative.
func (b *Budget) AddSnapshots(n int) {
	if b != nil {
		b.snapshots.Add(int64(n))
	}
}

// SnapshotWindow returns how many chunks an outgoing snapshot may have in flight.
func (b *Budget) SnapshotWindow() int {
	if b == nil {
		return maxChunksInFlight
	}
	return max(maxChunksInFlight/int(b.snapshots.Load()), 1)
}

// FlushBytes returns how much of an incoming snapshot is written between two flushes. All incoming snapshots share the store's memory,
// which holds the given number of bytes.
func (b *Budget) FlushBytes(memory int) int {
	if b != nil {
		memory /= max(int(b.receivers.Load()), 1)
	}
	return max(memory, 1)
}

// Usage is what one replica has charged to a Budget. A replica reports its current amounts, and the Budget changes by the difference.
type Usage struct {
	retained, receivers, reserved int64
}

// SetRetained reports the log entries that a replica keeps only for members that lag.
func (b *Budget) SetRetained(u *Usage, entries int) {
	if b != nil {
		recharge(&b.retained, &u.retained, int64(entries))
	}
}

// SetIncoming reports whether a replica is receiving a snapshot, and the disk space that it reserves for the rest.
func (b *Budget) SetIncoming(u *Usage, receiving bool, reservedBytes uint64) {
	if b == nil {
		return
	}
	receivers := int64(0)
	if receiving {
		receivers = 1
	}
	recharge(&b.receivers, &u.receivers, receivers)
	recharge(&b.reserved, &u.reserved, int64(reservedBytes))
}

// ReservedByOthers returns the disk space that the incoming snapshots of the node's other replicas have yet to take.
func (b *Budget) ReservedByOthers(u *Usage) uint64 {
	if b == nil {
		return 0
	}
	return uint64(max(b.reserved.Load()-u.reserved, 0))
}

func recharge(total *atomic.Int64, charged *int64, amount int64) {
	total.Add(amount - *charged)
	*charged = amount
}

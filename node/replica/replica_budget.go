package replica

import "sync/atomic"

// Budget bounds the memory, log space and due work of all replicas of one node, however many shards splits add. The per-shard limits
// in [Config] apply as well. A nil Budget has no limits. It is safe for concurrent use, and lasts for one incarnation of the node.
type Budget struct {
	// PendingBytes bounds the commands that wait to be proposed or applied. A shard may exceed it as it may MaxPendingBytes.
	PendingBytes int
	// CheckpointBytes and KeepBytes are divided evenly among the replicas, and lower the limits of the same names in Config.
	CheckpointBytes, KeepBytes int
	// DueBatch is divided likewise, and lowers Config.Limits.DueBatch for the entries whose due work reads the disk. 0 means no limit.
	DueBatch int

	// Each of these is a sum over the node's replicas.
	replicas  atomic.Int64 // replicas that were opened
	pending   atomic.Int64 // bytes of commands that wait to be proposed or applied
	retained  atomic.Int64 // log entries that are kept only for members that lag
	snapshots atomic.Int64 // outgoing snapshots
	receivers atomic.Int64 // incoming snapshots
	reserved  atomic.Int64 // disk space that the incoming snapshots have yet to take
}

// minLogShare keeps a node with many shards and a small disk from checkpointing constantly.
const minLogShare = 256 << 10

func (b *Budget) addReplica() {
	if b != nil {
		b.replicas.Add(1)
	}
}

func (b *Budget) addPending(bytes int) {
	if b != nil {
		b.pending.Add(int64(bytes))
	}
}

// dueShare returns a replica's share of DueBatch, or 0 if there is no limit.
func (b *Budget) dueShare() int {
	if b == nil || b.DueBatch == 0 {
		return 0
	}
	return max(b.DueBatch/int(b.replicas.Load()), 1)
}

// maxRetainedEntries bounds the log entries that all replicas retain for lagging members, because the log store indexes each in memory.
const maxRetainedEntries = 2_000_000

func (b *Budget) addRetained(entries int) {
	if b != nil {
		b.retained.Add(int64(entries))
	}
}

func (b *Budget) unusedEntries() uint64 {
	if b == nil {
		return maxRetainedEntries
	}
	return uint64(max(maxRetainedEntries-b.retained.Load(), 0))
}

// maxChunksInFlight is divided evenly among the snapshots that the node sends, but each gets at least one chunk.
const maxChunksInFlight = 32

func (b *Budget) addSnapshots(n int) {
	if b != nil {
		b.snapshots.Add(int64(n))
	}
}

func (b *Budget) snapshotWindow() int {
	if b == nil {
		return maxChunksInFlight
	}
	return max(maxChunksInFlight/int(b.snapshots.Load()), 1)
}

// setReceiving records whether a replica is receiving a snapshot. counted holds what it has recorded before.
func (b *Budget) setReceiving(counted *bool, receiving bool) {
	switch {
	case b == nil || *counted == receiving:
	case receiving:
		b.receivers.Add(1)
	default:
		b.receivers.Add(-1)
	}
	*counted = receiving
}

func (b *Budget) addReservedDisk(bytes int64) {
	if b != nil {
		b.reserved.Add(bytes)
	}
}

// reservedDisk returns the disk space that the node's incoming snapshots have yet to take.
func (b *Budget) reservedDisk() uint64 {
	if b == nil {
		return 0
	}
	return uint64(b.reserved.Load())
}

// snapshotFlushBytes returns how much of an incoming snapshot is written between two flushes. All snapshots share the store's memory.
func (c *Config) snapshotFlushBytes() int {
	bytes, _ := c.logLimits()
	if c.Budget != nil {
		bytes /= max(int(c.Budget.receivers.Load()), 1)
	}
	return max(bytes, 1)
}

// pendingLimit returns how many bytes a shard may have pending: no more than is still unused. Stalled shards therefore always leave a share
// for the others; n of them hold about n/(n+1) of the budget if they fill up together.
func (c *Config) pendingLimit() int {
	if c.Budget == nil {
		return c.MaxPendingBytes
	}
	return min(c.MaxPendingBytes, c.Budget.PendingBytes-int(c.Budget.pending.Load()))
}

// logLimits returns CheckpointBytes and KeepBytes for the node's current number of replicas.
func (c *Config) logLimits() (checkpoint, keep int) {
	b := c.Budget
	if b == nil {
		return c.CheckpointBytes, c.KeepBytes
	}
	share := func(total int) int { return max(total/int(b.replicas.Load()), minLogShare) }
	return min(c.CheckpointBytes, share(b.CheckpointBytes)), min(c.KeepBytes, share(b.KeepBytes))
}

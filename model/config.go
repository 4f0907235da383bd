package model

// Config holds the server settings that affect results. The zero value describes a single shard without waiting periods.
type Config struct {
	// Account and Region appear in queue ARNs.
	Account, Region string
	// DeletedQueueWindow is how long the name of a deleted queue stays unavailable, in ms.
	DeletedQueueWindow int64
	// PurgeWindow is how long after a purge the next one is rejected, in ms.
	PurgeWindow int64
	// ShardOf returns the first shard of a queue name; it is nil if there is only one shard. NextShard returns the shard to which the name
	// migrates in a split, or a number above all shards if it never does. ParentOf returns the shard from which a new shard takes its queues.
	ShardOf   func(queue string) uint32
	NextShard func(queue string, shard uint32) uint32
	ParentOf  func(shard uint32) uint32
	// MaxInFlight limits the messages in flight per queue; 0 means no limit.
	MaxInFlight int
	// DueBatch limits the messages that a queue expires or delays in one step. The default and the maximum are 256.
	DueBatch int
}

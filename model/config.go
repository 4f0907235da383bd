package model

// Config is what the specification is told about the servers.
type Config struct {
	// Account and Region appear in queue ARNs.
	Account, Region string
	// DeletedQueueWindow is how long a deleted queue's name stays refused, in ms; 0 allows it at once.
	DeletedQueueWindow int64
	// PurgeWindow is how long after a purge the next one is refused, in ms; 0 allows it at once.
	PurgeWindow int64
	// ShardOf is the first shard that a queue of a name lives in; nil if there is one shard. NextShard is the one to which it may go from
	// another one, behind all shards if it never does, and ParentOf the one from which queues come to a later shard.
	ShardOf   func(queue string) uint32
	NextShard func(queue string, shard uint32) uint32
	ParentOf  func(shard uint32) uint32
	// MaxInFlight is how many messages of a queue may be in flight; 0 is no limit.
	MaxInFlight int
	// DueBatch is how many messages a queue expires or delays at once, at most 256; 0 is that.
	DueBatch int
}

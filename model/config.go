package model

// Config holds the server settings that affect results. The zero value describes a single shard without waiting periods.
type Config struct {
	// Account and Region appear in queue ARNs.
	Account, Region string
	// DeletedQueueWindow is how long the name of a deleted queue stays unavailable, in ms.
	DeletedQueueWindow int64
	// PurgeWindow is how long after a purge the next one is rejected, in ms.
	PurgeWindow int64
	// Sharding maps queue names to shards.
	Sharding Sharding
	// MaxInFlight limits the messages in flight per queue; 0 means no limit.
	MaxInFlight int
	// MaxQueueBytes is the size at which a queue rejects new messages; 0 means no limit.
	MaxQueueBytes int
	// MaxPendingCopies limits the copies pending for one shard. At the limit, topics with subscribers there reject messages; 0 means no limit.
	MaxPendingCopies int `json:",omitzero"`
	// EnforcesPolicies means that a queue accepts a topic's copies only if its policy allows the topic.
	EnforcesPolicies bool `json:",omitzero"`
	// DueBatch limits the messages that a queue expires or delays in one step. The default and the maximum are 256.
	DueBatch int
}

// Package gather runs scatter-gather queries over all shards, wherever their replicas are.
//
// One member responds for each shard. The local replica is preferred if it follows a leader, then the leader, and if the leader is slow,
// any member. There is no directory of shard locations: each node is asked about the shards that are still missing, and responds for those
// it has. A [PartialError] names the shards without a response.
//
// Backups locate the shards in the same way ([Gatherer.AtBarrier]).
package gather

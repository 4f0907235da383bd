// Package quota lets a leader admit a request by the sizes of queues in other shards.
//
// A [Quota] limits all queues with a name prefix, a send depends on the size of its queue's dead-letter queue, and a Publish on that of its
// subscribers. No request may wait for another shard (G10), so each node has a [Meter] that measures all shards in the background. Its
// latest [Usage] is immutable, and leaders read it without a lock.
//
// A missing or outdated measurement can only make a leader accept or reject a request before proposing it. Replicas therefore agree
// whatever their meters say.
package quota

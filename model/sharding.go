package model

import (
	"math"

	"sqsd/wire"
)

// NoShard is greater than every shard number.
const NoShard = math.MaxUint32

// Sharding maps queue names to shards by the rule in "Splits" of docs/internals/sharding.md. It shares no code with the server's
// routing, so that it can check it. The zero value describes a cluster that started with one shard.
type Sharding struct {
	// Initial is the number of shards that the cluster started with.
	Initial int
}

// Owner returns the shard that holds a queue once the cluster has finished splitting to the given number of shards.
func (s Sharding) Owner(queue string, shards int) uint32 {
	if isTopic(queue) {
		shards = s.Initial
	}
	hash := fnv1a(queue)
	base := s.base(uint64(shards))
	if owner := hash % (2 * base); owner < uint64(shards) {
		return uint32(owner)
	}
	return uint32(hash % base)
}

// First returns the shard that holds a queue before any split.
func (s Sharding) First(queue string) uint32 { return s.Owner(queue, s.Initial) }

// Next returns the shard to which a split migrates a queue from the given shard. It returns [NoShard] if the queue never leaves that shard,
// or never lives in it.
func (s Sharding) Next(queue string, shard uint32) uint32 {
	hash := fnv1a(queue)
	base := s.base(0)
	for ; base < NoShard && !isTopic(queue); base *= 2 {
		if before, after := hash%base, hash%(2*base); before == uint64(shard) && after != before {
			return uint32(min(after, NoShard))
		}
	}
	return NoShard
}

// Parent returns the shard from which an added shard takes its queues.
func (s Sharding) Parent(shard uint32) uint32 { return shard - uint32(s.base(uint64(shard))) }

// base returns the largest number of the form Initial * 2^k that does not exceed n, or Initial if there is none.
func (s Sharding) base(n uint64) uint64 {
	base := uint64(max(s.Initial, 1))
	for base*2 <= n {
		base *= 2
	}
	return base
}

// isTopic reports whether a name is the key of a topic, which never leaves its first shard.
func isTopic(name string) bool { return wire.ResourceOf(name).Kind == wire.TopicKind }

func fnv1a(name string) uint64 {
	hash := uint64(14695981039346656037)
	for _, b := range []byte(name) {
		hash = (hash ^ uint64(b)) * 1099511628211
	}
	return hash
}

package topology

import (
	"hash/fnv"
	"math"

	"sqsd/wire"
)

// A cluster starts with a fixed number of shards and may add more, one at a time. Each new shard takes over part of one parent's queues,
// chosen by the hash of their names (linear hashing). So the shards that a name can ever live in form a chain that depends only on the name
// and the initial shard count. A lookup starts at [ShardOf] and follows [NextShard] whenever a shard reports that the name has moved.
//
// For example, with 2 initial shards, a name whose hash is 13 has the chain 1 (13 mod 2), 5 (13 mod 8), 13 (13 mod 16). It stays in shard 1
// when shard 3 is added, because 13 mod 4 is still 1.

// noShard is greater than every real shard id.
const noShard = ShardID(math.MaxUint32)

// ShardOf returns the first shard in a name's chain, given the initial shard count. The hash is part of the data format and must never
// change.
func ShardOf(name string, first int) ShardID { return ShardID(hashOf(name) % uint64(first)) }

// NextShard returns the shard after shard in a name's chain. If there is none, or shard is not in the chain, the result is greater than any
// real shard. A name is a [wire.Resource.Key]. Topics stay in their first shard, because a busy one always has pending copies.
func NextShard(name string, first int, shard ShardID) ShardID {
	if wire.ResourceOf(name).Kind == wire.TopicKind {
		return noShard
	}

	h := hashOf(name)
	base := uint64(first)
	for base <= uint64(shard) {
		base *= 2
	}
	if h%base != uint64(shard) {
		return noShard
	}

	for ; base < uint64(noShard); base *= 2 {
		if next := h % (2 * base); next != uint64(shard) {
			return ShardID(min(next, uint64(noShard)))
		}
	}
	return noShard
}

// OwnerOf returns the last shard in a name's chain that is below count.
func OwnerOf(name string, first, count int) ShardID {
	shard := ShardOf(name, first)
	for count > first {
		next := NextShard(name, first, shard)
		if uint64(next) >= uint64(count) {
			break
		}
		shard = next
	}
	return shard
}

// ParentOf returns the shard from which a new shard takes its queues.
func ParentOf(shard ShardID, first int) ShardID {
	base := ShardID(first)
	for 2*base <= shard {
		base *= 2
	}
	return shard - base
}

// DescendsFrom reports whether one or more splits lead from ancestor to shard.
func DescendsFrom(shard, ancestor ShardID, first int) bool {
	for int(shard) >= first {
		shard = ParentOf(shard, first)
		if shard == ancestor {
			return true
		}
	}
	return false
}

func hashOf(name string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(name))
	return h.Sum64()
}

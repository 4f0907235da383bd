package topology

import (
	"testing"

	"pgregory.net/rapid"
)

// shardAmong is the textbook definition of linear hashing. It returns a name's shard in a cluster that has grown from first to now shards,
// with all splits complete.
func shardAmong(name string, first, now int) ShardID {
	base := first
	for 2*base <= now {
		base *= 2
	}
	if s := hashOf(name) % uint64(2*base); s < uint64(now) {
		return ShardID(s)
	}
	return ShardID(hashOf(name) % uint64(base))
}

func drawName(t *rapid.T) string { return rapid.StringMatching(`[a-z0-9_-]{1,20}`).Draw(t, "name") }

func TestShardChainMatchesLinearHashing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		first, more, name := rapid.IntRange(1, 64).Draw(t, "first"), rapid.IntRange(0, 300).Draw(t, "more"), drawName(t)
		at := ShardOf(name, first)
		for next := at; int(next) < first+more; next = NextShard(name, first, at) {
			at = next
		}
		if want := shardAmong(name, first, first+more); at != want {
			t.Fatalf("in shard %d of %d, want %d", at, first+more, want)
		}
	})
}

func TestNewShardTakesQueuesOnlyFromParent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		first, more, name := rapid.IntRange(1, 64).Draw(t, "first"), rapid.IntRange(0, 300).Draw(t, "more"), drawName(t)
		added := ShardID(first + more)
		before, after := shardAmong(name, first, int(added)), shardAmong(name, first, int(added)+1)
		if after != before && (after != added || before != ParentOf(added, first)) {
			t.Fatalf("%q moves from shard %d to %d when shard %d is added", name, before, after, added)
		}
	})
}

func TestNextShardOutsideChain(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		first, other, name := rapid.IntRange(1, 64).Draw(t, "first"), ShardID(rapid.IntRange(0, 300).Draw(t, "other")), drawName(t)
		at := ShardOf(name, first)
		for at < other {
			at = NextShard(name, first, at)
		}
		if next := NextShard(name, first, other); (next == noShard) != (at != other) && at != other {
			t.Fatalf("NextShard(%q, %d) = %d, want noShard because the chain skips to %d", name, other, next, at)
		}
	})
}

package model

import (
	"fmt"
	"testing"
)

func TestShardingFollowsTheExampleInTheManual(t *testing.T) {
	s := Sharding{Initial: 3}
	if got, want := fnv1a("orders"), uint64(5169432582064972); got != want {
		t.Errorf("the hash is %d, want %d", got, want)
	}
	for shards, want := range map[int]uint32{3: 1, 4: 1, 5: 4} {
		if got := s.Owner("orders", shards); got != want {
			t.Errorf("with %d shards the owner is %d, want %d", shards, got, want)
		}
	}
}

func TestEachSplitMovesQueuesOnlyFromTheParentToTheNewShard(t *testing.T) {
	for initial := 1; initial <= 5; initial++ {
		s := Sharding{initial}
		for i := range 200 {
			name := fmt.Sprint("queue-", i)
			at := s.First(name)
			for added := uint32(initial); added < 50; added++ {
				want := at
				if s.Next(name, at) == added {
					want = added
				}
				if got := s.Owner(name, int(added)+1); got != want || (want == added && s.Parent(added) != at) {
					t.Fatalf("%+v: adding shard %d with parent %d moves %s from %d to %d, want %d", s, added, s.Parent(added), name, at, got, want)
				}
				at = want
			}
		}
	}
}

package admin

import (
	"slices"
	"testing"

	"sqsd/node"
	"sqsd/node/health"
)

func TestWithoutQuorumUsesHealthVerdict(t *testing.T) {
	s := Status{Health: &health.Verdict{Problems: []health.Problem{
		{Kind: health.Electing, Shards: []node.ShardID{0}},
		{Kind: health.NoQuorum, Shards: []node.ShardID{2, node.ControlShard}},
		{Kind: health.NoReplica, Shards: []node.ShardID{1}},
	}}}
	if got, want := s.WithoutQuorum(), []node.ShardID{1, 2}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

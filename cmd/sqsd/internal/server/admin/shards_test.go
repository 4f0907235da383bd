package admin

import (
	"slices"
	"testing"

	"sqsd/node/control/health"
	"sqsd/node/topology"
)

func TestWithoutQuorumUsesHealthVerdict(t *testing.T) {
	s := Status{Health: &health.Verdict{Problems: []health.Problem{
		{Kind: health.Electing, Shards: []topology.ShardID{0}},
		{Kind: health.NoQuorum, Shards: []topology.ShardID{2, topology.ControlShard}},
		{Kind: health.NoReplica, Shards: []topology.ShardID{1}},
	}}}
	if got, want := s.WithoutQuorum(), []topology.ShardID{1, 2}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

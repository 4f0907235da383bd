package admin

import (
	"slices"
	"testing"
	"time"

	"sqsd/node"
	"sqsd/node/codec"
	"sqsd/node/health"
	"sqsd/node/host"
)

func TestSplitLastsUntilTheVerdictEndsIt(t *testing.T) {
	pending := &health.Verdict{Problems: []health.Problem{{Kind: health.Splitting}}}
	for name, c := range map[string]struct {
		verdict *health.Verdict
		shard   node.Status
		want    bool
	}{
		"only the queues have moved":   {pending, node.Status{Format: node.NewestFormat}, true},
		"the parent does not respond":  {pending, node.Status{Shard: 1, Format: node.NewestFormat}, true},
		"the registry has recorded it": {&health.Verdict{}, node.Status{Format: node.NewestFormat}, false},
		"no node may ever record it":   {pending, node.Status{Format: codec.FormatSplits}, false},
	} {
		if got := isSplitting(c.verdict, []host.Total{{Status: c.shard, Split: 2}}); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
	if !isSplitting(pending, nil) {
		t.Error("the split ends when no shard responds")
	}
}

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

func TestWithoutQuorumCountsVotersIfTheServerHasNoVerdict(t *testing.T) {
	since := time.Unix(1, 0)
	s := Status{
		Nodes: []NodeStatus{{ID: 1}, {ID: 2}, {ID: 3, UnreachableSince: since}, {ID: 4, UnreachableSince: since}},
		ShardList: []ShardStatus{
			{ID: 0, State: Unavailable, Voters: []node.NodeID{1, 2, 3}}, // electing
			{ID: 1, State: Unavailable},
			{ID: 2, State: Unavailable, Voters: []node.NodeID{1, 3, 4}},
		},
	}
	if got, want := s.WithoutQuorum(), []node.ShardID{1, 2}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

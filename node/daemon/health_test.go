package daemon

import (
	"testing"

	"sqsd/node/replica"
	"sqsd/node/topology"
)

// Only a single-node server may shut down without waiting for its load balancers.
func TestOthersVoteIsFalseOnlyForSingleNodeServer(t *testing.T) {
	var d Daemon
	d.Metadata.Node = 1
	for _, c := range []struct {
		name   string
		shard  topology.ShardID
		voters []topology.NodeID
		want   bool
	}{
		{"only voter", 0, []topology.NodeID{1}, false},
		{"one of two voters", 0, []topology.NodeID{1, 2}, true},
		{"no replica", 0, nil, true},
		{"no control group", topology.ControlShard, nil, false},
	} {
		var s replica.Status
		s.Shard, s.Members.Voters = c.shard, c.voters
		if got := d.othersVote(s); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

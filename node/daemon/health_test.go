package daemon

import (
	"errors"
	"strings"
	"testing"

	"sqsd/node"
	"sqsd/node/cluster"
	"sqsd/node/membership"
)

// Only a single-node server may shut down without waiting for its load balancers.
func TestOthersVoteIsFalseOnlyForSingleNodeServer(t *testing.T) {
	var d Daemon
	d.Marker.Node = 1
	for _, c := range []struct {
		name   string
		shard  node.ShardID
		voters []node.NodeID
		want   bool
	}{
		{"only voter", 0, []node.NodeID{1}, false},
		{"one of two voters", 0, []node.NodeID{1, 2}, true},
		{"no replica", 0, nil, true},
		{"no control group", node.ControlShard, nil, false},
	} {
		var s node.Status
		s.Shard, s.Members.Voters = c.shard, c.voters
		if got := d.othersVote(s); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

// connected is the network of a node that reaches both its peers.
type connected struct{ membership.Network }

func (connected) Known() cluster.Peers     { return cluster.Peers{1: "a:1", 2: "b:2", 3: "c:3"} }
func (connected) Reaches(node.NodeID) bool { return true }

// Without the words "this node", the load balancer would abort the requests for the shard that has a leader.
func TestRestartedNodeKeepsItsConnectionsDuringAnElection(t *testing.T) {
	d := New(Config{Address: "a:1", Runtime: stoppedClock{}})
	d.Members = membership.New(membership.Config{Self: 1, Network: connected{}, Runtime: stoppedClock{}})
	members := node.Members{Voters: []node.NodeID{1, 2, 3}}
	err := d.ready([]node.Status{{Shard: 0, Member: 1, Members: members, Leader: 2}, {Shard: 1, Member: 1, Members: members}}, false)
	if !errors.Is(err, errNoLeader) || !strings.Contains(err.Error(), "this node") {
		t.Errorf("got %v, want a missing leader that drains this node", err)
	}
}

func TestReadinessVerdict(t *testing.T) {
	noLeaders := func(f *readyFacts) { f.groups[0].Leader, f.groups[1].Leader = 0, 0 }
	for name, c := range map[string]struct {
		change func(*readyFacts)
		want   error
	}{
		"healthy":                  {func(*readyFacts) {}, nil},
		"removed":                  {func(f *readyFacts) { f.left = true }, errRemoved},
		"removed and stopping":     {func(f *readyFacts) { f.left, f.stopping = true, true }, errStopping},
		"joining":                  {func(f *readyFacts) { f.joining = true }, errNew},
		"one election":             {func(f *readyFacts) { f.groups[1].Leader = 0 }, nil},
		"one election at startup":  {func(f *readyFacts) { f.groups[1].Leader, f.started = 0, false }, errJustStarted},
		"lost shard at startup":    {func(f *readyFacts) { f.groups[1].Leader, f.started, f.lost = 0, false, []node.ShardID{1} }, nil},
		"no leader":                {noLeaders, errNoLeader},
		"leadership transfer":      {func(f *readyFacts) { noLeaders(f); f.groups[1].AwaitsSuccessor = true }, nil},
		"leaders only elsewhere":   {func(f *readyFacts) { noLeaders(f); f.reachesMajority = false }, errForwardsOnly},
		"last resort":              {func(f *readyFacts) { noLeaders(f); f.reachesMajority, f.lastResort = false, true }, nil},
		"partitioned":              {func(f *readyFacts) { f.partitioned = true }, errPartitioned},
		"waiting for the registry": {func(f *readyFacts) { f.informed, f.started = false, false }, errUnreachable},
		"first peer has joined":    {func(f *readyFacts) { f.informed = false }, nil},
		"waiting for the time":     {func(f *readyFacts) { f.timeErr = errTimeUnconfirmed }, errTimeUnconfirmed},
	} {
		f := readyFacts{groups: make([]node.Status, 2), started: true, informed: true, reachesMajority: true, reachesLeader: true}
		for i := range f.groups {
			s := &f.groups[i]
			s.Shard, s.Member, s.Leader, s.Members.Voters = node.ShardID(i), 1, 2, []node.NodeID{1, 2, 3}
		}
		c.change(&f)
		if got := f.verdict(nil); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

package controller

import (
	"slices"
	"testing"
	"time"

	"sqsd/node/replica"
	"sqsd/node/topology"
)

// A rolling restart with another setting must not move shards back and forth.
func TestLargestReplicationFactorWins(t *testing.T) {
	r := Registry{Nodes: []Node{
		{ID: 1, State: Active}, {ID: 2, State: Active, Self: Self{Replicas: 3}}, {ID: 3, State: Active, Self: Self{Replicas: 5}},
		{ID: 4, State: Removed, Self: Self{Replicas: 7}},
	}}
	if got := r.ReplicationFactor(); got != 5 {
		t.Errorf("%d replicas are wanted, want 5", got)
	}
}

func TestShardsChangeConcurrently(t *testing.T) {
	r, now := &Registry{}, NewClusterView(2)
	for id := topology.NodeID(1); id <= 4; id++ {
		r.Nodes = append(r.Nodes, Node{ID: id, State: Active, Started: true, Self: Self{Replicas: 3}})
	}
	now.Observe(ShardView{Shard: 0, Leader: 1, Voters: []topology.NodeID{1, 2}, Reporter: 1})
	now.Observe(ShardView{Shard: 1, Leader: 1, Voters: []topology.NodeID{1, 2, 3, 4}, Reporter: 1})
	var kinds []replica.MemberChangeKind
	for {
		next, found := NextChange(r, now, func(topology.NodeID) time.Duration { return 0 }, time.Minute)
		if !found {
			break
		}
		now.BeginChange(next)
		kinds = append(kinds, next.Kind)
	}
	if !slices.Equal(kinds, []replica.MemberChangeKind{replica.RemoveMember, replica.AddMember}) {
		t.Errorf("changes are made of the kinds %v, want one for each shard", kinds)
	}
}

func TestSetStateRejectsStaleChanges(t *testing.T) {
	for _, c := range []struct {
		is      State
		since   uint64 // the version that the request is based on; the node's state dates from version 5
		want    State
		changed bool
		fails   bool
	}{
		{Active, 5, Leaving, true, false},
		{Active, 4, Leaving, false, true},
		{Leaving, 4, Active, false, true},
		{Leaving, 4, Leaving, false, false},
		{Active, 5, Active, true, false}, // makes an abandoned change stale
		{Removed, 5, Leaving, false, false},
		{Removed, 5, Active, false, true},
	} {
		r := Registry{Version: 6, Nodes: []Node{{ID: 1, State: Active, Started: true}, {ID: 2, State: c.is, Started: true, StateVersion: 5}}}
		if changed, err := r.SetState(2, c.want, c.since); changed != c.changed || (err != nil) != c.fails {
			t.Errorf("%+v: changed %t, %v", c, changed, err)
		}
	}
}

func TestRetireRequiresCurrentViewShowingNodeHasNoReplicas(t *testing.T) {
	now := NewClusterView(1)
	now.Observe(ShardView{Leader: 1, Voters: []topology.NodeID{1}, Reporter: 1})
	for _, c := range []struct {
		name string
		now  *ClusterView
		node topology.NodeID
		next uint64 // version of the registry after the view was gathered
		gone bool
	}{
		{"a node without a shard", now, 2, 7, true},
		{"a node with one", now, 1, 7, false},
		{"a node that others have wanted to stay meanwhile", now, 2, 8, false},
		{"a shard whose leader has not answered", NewClusterView(1), 2, 7, false},
	} {
		before := Registry{Version: 7}
		r := Registry{Version: c.next, Nodes: []Node{{ID: 1, State: Leaving}, {ID: 2, State: Leaving}}}
		if got := r.Retire(c.node, &before, c.now); got != c.gone || r.Is(c.node, Removed) != c.gone {
			t.Errorf("%s is gone: %v", c.name, got)
		}
	}
}

func TestOnlyLearnersOnActiveNodesArePromoted(t *testing.T) {
	r := &Registry{Nodes: []Node{{ID: 1, State: Active}, {ID: 2, State: Leaving}, {ID: 3, State: Removed}, {ID: 4, State: Active}}}
	now := NewClusterView(1)
	now.Observe(ShardView{Leader: 1, Voters: []topology.NodeID{1}, Learners: []topology.NodeID{2, 3, 4}, Reporter: 1})
	want := []Change{{Leader: 1, MemberChange: replica.MemberChange{Kind: replica.PromoteMember, Member: 4}}}
	if got := Promotions(r, now); !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// The node may have left the parent shard and been stopped since the view was gathered.
func TestNewShardIsNotPlacedOnLeavingNode(t *testing.T) {
	now := NewClusterView(1)
	now.Observe(ShardView{Leader: 1, Voters: []topology.NodeID{1, 2}, Reporter: 1})
	now.Nodes[1], now.Nodes[2] = &Self{}, &Self{}
	for state, begins := range map[State]bool{Active: true, Leaving: false, Removed: false} {
		r := &Registry{Shards: 2, Nodes: []Node{{ID: 1, State: Active}, {ID: 2, State: state}}}
		if got := r.AddShard(now, 1); got != begins {
			t.Errorf("on a node that %s a shard begins: %t", state, got)
		}
	}
}

// A node that was added with --join does not know its former ID once its disk is empty.
func TestNodeIsReplacedImmediatelyWhenItsAddressIsReused(t *testing.T) {
	unreachable := func(id topology.NodeID) time.Duration { return map[topology.NodeID]time.Duration{3: time.Second}[id] }
	for fourth, replaced := range map[string]bool{"c:1": true, "d:1": false} {
		r, now := &Registry{}, NewClusterView(1)
		for i, address := range []string{"a:1", "b:1", "c:1", fourth} {
			r.Nodes = append(r.Nodes, Node{ID: topology.NodeID(i + 1), State: Active, Started: true, Self: Self{Address: address, Replicas: 3}})
		}
		now.Observe(ShardView{Leader: 1, Voters: []topology.NodeID{1, 2, 3}, Reporter: 1})
		if next, found := NextChange(r, now, unreachable, time.Minute); found != replaced || (found && next.Member.Node() != 4) {
			t.Errorf("with a new node at %s the next change is %+v, %t", fourth, next, found)
		}
	}
}

func TestInitialRegistryMarksOnlyJoinersUnreplicated(t *testing.T) {
	incomplete := &ClusterView{Shards: make([]ShardView, 2)}
	incomplete.Shards[0].Voters = []topology.NodeID{1, 2}
	var r Registry
	r.Reconcile(incomplete, []topology.Claim{{Node: 2, By: "b:1"}})
	if !r.Node(1).Replicated || r.Node(2).Replicated {
		t.Errorf("the nodes are %+v, want only node 2 to wait for replicas", r.Nodes)
	}
}

func TestNodeRemovalWaitsForRegisteredReplacementToStart(t *testing.T) {
	for replicas, waits := range map[int]bool{3: true, 0: false} {
		r, now := clusterIn("aaa", replicas)
		r.Node(3).State = Leaving
		r.Register(JoinRequest{Address: "d:4", Wanted: 4}, []topology.NodeID{1, 2, 3}, 9)
		if next, found := NextChange(r, now, func(topology.NodeID) time.Duration { return 0 }, time.Minute); found == waits {
			t.Errorf("with --replicas %d the next change is %+v", replicas, next)
		}
	}
}

func TestLearnersOfLostShardsDoNotDelayRepair(t *testing.T) {
	r, now := clusterIn("aaaaaa", 3)
	lost := ShardView{Voters: []topology.NodeID{1, 5, 6}, Learners: []topology.NodeID{2}, Reporter: 1}
	now.Shards[0].Voters, now.Down = []topology.NodeID{1, 2}, []topology.NodeID{5, 6}
	now.Shards = append(now.Shards, slices.Repeat([]ShardView{lost}, learnersAtOnce)...)
	unreachable := func(id topology.NodeID) time.Duration {
		return map[topology.NodeID]time.Duration{5: time.Hour, 6: time.Hour}[id]
	}
	if next, _ := NextChange(r, now, unreachable, time.Minute); next.Kind != replica.AddMember {
		t.Errorf("the next change is %+v", next)
	}
}

func TestUnregisteredSurvivorIsNotTreatedAsRemoved(t *testing.T) {
	recovered := ShardView{Leader: 1, Reporter: 1, Voters: []topology.NodeID{1}, Removed: []topology.MemberID{2, 3}}
	var r Registry
	r.Reconcile(&ClusterView{Shards: []ShardView{recovered}, Fenced: []topology.NodeID{2}}, nil)
	r.RecordRecovery([]topology.NodeID{1, 3}, []topology.NodeID{2})
	if !r.Is(2, Removed) || !r.Is(3, Active) {
		t.Errorf("the nodes are %+v, want node 2 removed and node 3 active", r.Nodes)
	}
}

func TestLaggingFollowerDoesNotRegisterARemovedNode(t *testing.T) {
	now := NewClusterView(2)
	now.Observe(ShardView{Leader: 1, Reporter: 1, Voters: []topology.NodeID{1, 2}, Removed: []topology.MemberID{3}})
	now.Observe(ShardView{Shard: 1, Reporter: 2, Voters: []topology.NodeID{1, 2, 3}})
	var r Registry
	if r.Reconcile(now, nil); r.Is(3, Active) {
		t.Errorf("the nodes are %+v, although node 3 was removed", r.Nodes)
	}
}

func TestNodeIsReplacedImmediatelyAfterAddressChangeAndDiskLoss(t *testing.T) {
	for address, want := range map[string]bool{"d:1": true, "elsewhere:1": false, "": false} {
		r, now := &Registry{}, NewClusterView(1)
		for i, at := range []string{"a:1", "b:1", "c:1", "d:1"} {
			n := Node{ID: topology.NodeID(i + 1), State: Active, Started: true, Self: Self{Address: at, Replicas: 3}}
			r.Nodes, now.Nodes[n.ID] = append(r.Nodes, n), &n.Self
		}
		delete(now.Nodes, 3)
		now.Addresses = map[topology.NodeID]string{3: address}
		now.Observe(ShardView{Leader: 1, Voters: []topology.NodeID{1, 2, 3}, Reporter: 1})
		r.Reconcile(now, nil)
		down := map[topology.NodeID]time.Duration{3: time.Second}
		if _, got := NextChange(r, now, func(id topology.NodeID) time.Duration { return down[id] }, time.Hour); got != want {
			t.Errorf("node 3 was last at %q: replaced is %t, want %t", address, got, want)
		}
		if r.Reconcile(now, nil) {
			t.Errorf("node 3 was last at %q: the registry keeps changing", address)
		}
	}
}

func TestEachCompletedSplitHasItsOwnRetryWindow(t *testing.T) {
	r, start := &Registry{}, time.Unix(1_800_000_000, 0)
	if !r.Settle(2, 1, start) || !r.Settle(4, 1, start.Add(10*time.Second)) || r.Settle(4, 1, start.Add(15*time.Second)) {
		t.Fatal("want only the two increases reported")
	}
	for after, want := range map[time.Duration]int{20 * time.Second: 1, 25 * time.Second: 2, 35 * time.Second: 4} {
		if got := r.SettledForRetries(start.Add(after)); got != want {
			t.Errorf("after %v retries are routed by %d shards, want %d", after, got, want)
		}
	}
	if r.Settle(5, 1, start.Add(time.Hour)); len(r.Settlements) != 1 {
		t.Errorf("settlements = %v, want only the latest", r.Settlements)
	}
}

// Node 4 is connected, but has not responded since the bootstrap. It may be in any zone.
func TestSurplusReplicaIsDroppedFromUnknownZoneFirst(t *testing.T) {
	r, now := &Registry{}, NewClusterView(2)
	for i, self := range []Self{{Zone: "a", Replicas: 3}, {Zone: "b", Replicas: 3}, {Zone: "c", Replicas: 3}, {}} {
		r.Nodes = append(r.Nodes, Node{ID: topology.NodeID(i + 1), State: Active, Started: true, Self: self})
	}
	now.Observe(ShardView{Shard: 0, Leader: 1, Voters: []topology.NodeID{1, 2, 3}, Reporter: 1})
	now.Observe(ShardView{Shard: 1, Leader: 1, Voters: []topology.NodeID{1, 2, 3, 4}, Reporter: 1})
	if next, _ := NextChange(r, now, func(topology.NodeID) time.Duration { return 0 }, time.Minute); next.Member.Node() != 4 {
		t.Errorf("got %+v, want the removal of node 4", next)
	}
}

// The controller was paused after it had gathered its view, and its successor has added two shards.
func TestOutdatedViewAddsNoShard(t *testing.T) {
	r := &Registry{Shards: 4, Settled: 3, AddedShards: [][]topology.NodeID{{1}, {1}}}
	if r.AddShard(NewClusterView(1), 1) {
		t.Error("a shard was added")
	}
}

package placement

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"sqsd/node/replica"
	"sqsd/node/topology"
)

// world is a cluster that applies each change immediately.
type world struct {
	Cluster
	added int  // number of replicas created
	slow  bool // learners are promoted only when no other change is left
}

const replaceAfter = 10 * time.Minute

func newWorld(replicas, shards int, zones ...string) *world {
	w := &world{Cluster: Cluster{Shards: make([]Shard, shards), Replicas: replicas, ReplaceAfter: replaceAfter}}
	for _, zone := range zones {
		w.add(zone)
	}
	return w
}

func (w *world) add(zone string) {
	w.Nodes = append(w.Nodes, Node{ID: topology.NodeID(len(w.Nodes) + 1), Zone: zone})
}

// found bootstraps the cluster with all shards on the first nodes.
func (w *world) found(nodes int) {
	for i := range w.Shards {
		for _, n := range w.Nodes[:nodes] {
			w.Shards[i].Voters = append(w.Shards[i].Voters, n.ID)
		}
	}
}

func (w *world) node(id topology.NodeID) Node {
	return w.Nodes[slices.IndexFunc(w.Nodes, func(n Node) bool { return n.ID == id })]
}

func (w *world) live(ids []topology.NodeID) (n int) {
	for _, id := range ids {
		if m := w.node(id); m.Unreachable == 0 && !m.Removed {
			n++
		}
	}
	return n
}

// majority reports whether a shard has a reachable quorum.
func (w *world) majority(s Shard) bool {
	reachable := slices.DeleteFunc(slices.Clone(s.Voters), func(id topology.NodeID) bool { return w.node(id).Unreachable > 0 })
	return len(reachable) > len(s.Voters)/2
}

// settle applies and checks changes until none is left or the limit is reached.
func (w *world) settle(t rapid.TB, limit int) {
	bound := 2 * (len(w.Shards) + 1) * (len(w.Nodes) + 1) * 2
	for step := 0; step < limit; step++ {
		if !w.slow {
			w.learn()
		}
		c, ok := w.Next()
		if !ok && w.learn() {
			c, ok = w.Next()
		}
		if !ok {
			return
		}
		if step > bound {
			t.Fatalf("no end after %d changes, the next one is %+v: %+v", step, c, w.Cluster)
		}
		w.change(t, c)
	}
}

// learn promotes learners where possible, and reports whether it promoted any.
func (w *world) learn() (some bool) {
	for i := range w.Shards {
		s := &w.Shards[i]
		s.Learners = slices.DeleteFunc(s.Learners, func(id topology.NodeID) bool {
			caught := w.live([]topology.NodeID{id}) == 1 && w.majority(*s)
			if caught {
				s.Voters = append(s.Voters, id)
			}
			some = some || caught
			return caught
		})
	}
	return some
}

func (w *world) change(t rapid.TB, c Change) {
	s, n := &w.Shards[c.Shard], w.node(c.Node)
	before, had := *s, slices.Contains(slices.Concat(s.Voters, s.Learners), c.Node)
	is := func(id topology.NodeID) bool { return id == c.Node }
	switch {
	case !w.majority(*s):
		t.Fatalf("%+v without a majority of %+v", c, *s)
	case c.Kind == replica.AddMember && !had && !n.Leaving && !n.Removed && n.Unreachable == 0:
		s.Learners = append(s.Learners, c.Node)
		w.added++
	case c.Kind == replica.RemoveMember && had:
		s.Voters = slices.DeleteFunc(slices.Clone(s.Voters), is)
		s.Learners = slices.DeleteFunc(slices.Clone(s.Learners), is)
	default:
		t.Fatalf("%+v in %+v, node %+v", c, *s, n)
	}
	enough := w.Replicas
	if n.Leaving {
		enough = min(enough, w.staying())
	}
	if had, has := w.live(before.Voters), w.live(s.Voters); has < min(had, enough) {
		t.Fatalf("%+v leaves %d live replicas of %d in %+v", c, has, had, before)
	}
	if !w.majority(*s) {
		t.Fatalf("%+v leaves no majority of %+v", c, before)
	}
	keep := len(s.Voters)
	if slices.Contains(before.Learners, c.Node) {
		keep++ // the request must fail if the learner has become a voter
	}
	if c.Kind == replica.RemoveMember && c.Keep != keep {
		t.Fatalf("%+v leaves %d voters", c, len(s.Voters))
	}
}

func (w *world) staying() (n int) {
	for _, n2 := range w.Nodes {
		if !n2.Leaving && !n2.Removed {
			n++
		}
	}
	return n
}

// loads returns the shard count of each reachable, active node.
func (w *world) loads() map[topology.NodeID]int {
	load := map[topology.NodeID]int{}
	for _, n := range w.Nodes {
		if !n.Leaving && !n.Removed && n.Unreachable == 0 {
			load[n.ID] = 0
		}
	}
	for _, s := range w.Shards {
		for _, id := range s.Voters {
			if _, takes := load[id]; takes {
				load[id]++
			}
		}
	}
	return load
}

// largest is the size of the largest shard.
func (w *world) largest() (size uint64) {
	for _, s := range w.Shards {
		size = max(size, s.Size)
	}
	return size
}

// spread returns the minimum and maximum shard count among some nodes.
func (w *world) spread(of func(Node) bool) (least, most int) {
	least = len(w.Shards) + 1
	for id, n := range w.loads() {
		if of(w.node(id)) {
			least, most = min(least, n), max(most, n)
		}
	}
	return least, most
}

// check verifies a settled cluster in which every node is reachable, leaving or removed.
func (w *world) check(t rapid.TB) {
	loads, zones := w.loads(), map[string]bool{}
	for id := range loads {
		zones[w.node(id).Zone] = true
	}
	want := min(w.Replicas, len(loads))
	for i, s := range w.Shards {
		used := map[string]bool{}
		for _, id := range s.Voters {
			if _, takes := loads[id]; !takes {
				t.Fatalf("shard %d is on node %+v", i, w.node(id))
			}
			used[w.node(id).Zone] = true
		}
		if len(s.Voters) != want || len(s.Learners) > 0 || len(used) != min(len(zones), want) {
			t.Fatalf("shard %d is in the zones %v of %v: %+v, %+v", i, used, zones, s, w.Nodes)
		}
	}
	for zone := range zones {
		if least, most := w.spread(func(n Node) bool { return n.Zone == zone }); most-least > 1 && w.largest() < 1<<30 {
			t.Fatalf("nodes of zone %q have %d to %d shards: %v %+v", zone, least, most, loads, w.Shards)
		}
	}
}

func drawWorld(t *rapid.T) *world {
	zones := rapid.SliceOfN(rapid.SampledFrom([]string{"", "a", "b", "c"}[:rapid.IntRange(1, 4).Draw(t, "zones")]), 1, 9).Draw(t, "nodes")
	w := newWorld(rapid.SampledFrom([]int{1, 3, 5}).Draw(t, "replicas"), rapid.IntRange(1, 10).Draw(t, "shards"), zones...)
	w.LeaderZones = []string{"a", "b"}[:rapid.IntRange(0, 2).Draw(t, "leader zones")]
	large := rapid.SampledFrom([]uint64{100, 100 << 30}).Draw(t, "large")
	for i := range w.Shards {
		s := &w.Shards[i]
		s.Size = rapid.Uint64Max(large).Draw(t, "size")
		for _, n := range rapid.Permutation(w.Nodes).Draw(t, "at")[:rapid.IntRange(1, len(w.Nodes)).Draw(t, "has")] {
			s.Voters = append(s.Voters, n.ID)
		}
	}
	return w
}

// Nodes go down, recover, leave, fail permanently and join while changes are in progress.
func TestPlacementConvergesFromAnyState(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := drawWorld(t)
		w.slow = rapid.Bool().Draw(t, "slow")
		for range rapid.IntRange(0, 6).Draw(t, "events") {
			w.settle(t, rapid.IntRange(0, 30).Draw(t, "changes"))
			n := &w.Nodes[rapid.IntRange(0, len(w.Nodes)-1).Draw(t, "node")]
			switch rapid.SampledFrom([]string{"away", "back", "leaves", "joins"}).Draw(t, "event") {
			case "away":
				n.Unreachable = rapid.SampledFrom([]time.Duration{time.Second, replaceAfter}).Draw(t, "for")
			case "back":
				n.Unreachable = 0
			case "leaves":
				n.Leaving = true
			case "joins":
				w.add(n.Zone)
			}
		}
		for i := range w.Nodes {
			w.Nodes[i].Unreachable = 0
		}
		if w.staying() == 0 {
			w.add("")
		}
		w.settle(t, 1<<30)
		w.check(t)
	})
}

// After a cluster grows to N nodes, each must hold 3/N of the 64 shards, and lead about as many as the others.
func TestReplicasAndLeadersAreBalanced(t *testing.T) {
	for _, c := range []struct{ nodes, founders int }{{3, 3}, {5, 3}, {5, 5}, {9, 3}, {15, 3}, {15, 15}} {
		w := newWorld(3, 64, make([]string, c.nodes)...)
		w.found(c.founders)
		w.settle(t, 1<<30)
		share := 3 * 64 / float64(c.nodes)
		if least, most := w.spread(func(Node) bool { return true }); float64(least) < 0.85*share || float64(most) > 1.15*share {
			t.Errorf("%d nodes have %d to %d shards each", c.nodes, least, most)
		}
		leads := map[topology.NodeID]int{}
		for i, s := range w.Shards {
			leads[replica.PreferredLeader(topology.ShardID(i), slices.Sorted(slices.Values(s.Voters)))]++
		}
		for id, n := range leads {
			if n > 2+64/c.nodes*5/4 {
				t.Errorf("node %d of %d is to lead %d shards", id, c.nodes, n)
			}
		}
	}
}

// Each letter is the zone of a node, in the order of their IDs. The nodes after the founders join one at a time.
func TestLeadersSpreadOverTheNodesOfTheLeaderZones(t *testing.T) {
	for _, zones := range []string{"abc", "abca", "abcab", "abcabc", "aabbcc", "abcbac", "abcabcabc", "abcabcabcabc", "aaaabbbbcccc"} {
		for _, leaderZones := range [][]string{{"a"}, {"a", "b"}} {
			for _, c := range []struct{ shards, founders int }{{8, 3}, {8, len(zones)}, {24, 3}, {24, len(zones)}} {
				w := newWorld(3, c.shards, strings.Split(zones[:c.founders], "")...)
				w.LeaderZones = leaderZones
				w.found(c.founders)
				w.settle(t, 1<<30)
				for _, zone := range zones[c.founders:] {
					w.add(string(zone))
					w.settle(t, 1<<30)
				}

				for _, m := range newView(w.Cluster).nodes {
					share := float64(c.shards) / float64(len(leaderZones)*strings.Count(zones, m.Zone))
					if slices.Contains(leaderZones, m.Zone) && math.Abs(float64(m.leads)-share) >= 1 {
						t.Errorf("%s of %s, %+v: node %d is to lead %d shards, want %.1f", leaderZones, zones, c, m.ID, m.leads, share)
					}
				}
			}
		}
	}
}

func TestRebalancingOntoNewNodeMovesOnlyItsShareOfReplicas(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(3, rapid.IntRange(1, 20).Draw(t, "shards"), make([]string, rapid.IntRange(3, 12).Draw(t, "nodes"))...)
		w.found(3)
		w.settle(t, 1<<30)
		w.add("")
		w.added = 0
		w.settle(t, 1<<30)
		has := w.loads()[topology.NodeID(len(w.Nodes))]
		if share := 3 * len(w.Shards) / len(w.Nodes); w.added != has || has != share {
			t.Fatalf("%d replicas were made, the new node has %d, its share is %d", w.added, has, share)
		}
	})
}

// grow sets the sizes of some shards, in gigabytes.
func (w *world) grow(sizes map[int]uint64) {
	for i, size := range sizes {
		w.Shards[i].Size = size << 30
	}
}

// gigabytes returns the disk usage of each node.
func (w *world) gigabytes() []uint64 {
	on := make([]uint64, len(w.Nodes))
	for _, s := range w.Shards {
		for _, id := range s.Voters {
			on[id-1] += s.Size >> 30
		}
	}
	return on
}

// The cluster has grown from three nodes to six. Some shards are larger than all others.
func TestDisksFillEvenly(t *testing.T) {
	for _, c := range []struct {
		name        string
		all         uint64         // of each shard, in gigabytes
		some        map[int]uint64 // of shards that differ
		moves       int
		least, most uint64 // on the emptiest and on the fullest disk
	}{
		{"all alike", 5, nil, 24, 40, 40},
		{"some large", 1, map[int]uint64{0: 50, 3: 40, 6: 45, 9: 30, 12: 35}, 24, 100, 110},
		{"one has nearly all, and stays where it is", 0, map[int]uint64{3: 300}, 24, 0, 300},
	} {
		w := newWorld(3, 16, make([]string, 6)...)
		w.found(3)
		for i := range w.Shards {
			w.Shards[i].Size = c.all << 30
		}
		w.grow(c.some)
		w.settle(t, 1<<30)
		if on := w.gigabytes(); slices.Min(on) < c.least || slices.Max(on) > c.most || w.added != c.moves {
			t.Errorf("%s: the disks have %d GB after %d moves", c.name, on, w.added)
		}
	}
}

func TestLargeShardsAreSeparatedAfterGrowth(t *testing.T) {
	w := newWorld(3, 16, make([]string, 6)...)
	w.found(3)
	w.settle(t, 1<<30)
	w.grow(map[int]uint64{0: 100, 6: 100})
	if slices.Max(w.gigabytes()) < 200 {
		t.Fatal("want two shards with a node in common")
	}
	w.added = 0
	w.settle(t, 1<<30)
	if on := w.gigabytes(); slices.Max(on) > 100 || w.added > 4 {
		t.Errorf("the disks have %d GB after %d moves", on, w.added)
	}
	if least, most := w.spread(func(Node) bool { return true }); least != most {
		t.Errorf("nodes have %d to %d shards", least, most)
	}
}

// Growing from three nodes to six takes a third of the time that sequential moves would.
func TestShardsMoveConcurrently(t *testing.T) {
	w := newWorld(3, 64, make([]string, 6)...)
	w.found(3)
	rounds := 0
	for more := true; more; more = w.learn() {
		takesPart := map[topology.NodeID]int{}
		for c, ok := w.Next(); ok; c, ok = w.Next() {
			w.change(t, c)
			if c.Kind == replica.AddMember {
				takesPart[c.Node]++
			}
		}
		for id, n := range takesPart {
			if n > 1 {
				t.Errorf("node %d gets %d shards at a time", id, n)
			}
		}
		rounds++
	}
	w.check(t)
	if w.added != 3*32 || rounds > 32+2 {
		t.Errorf("%d replicas have moved in %d rounds", w.added, rounds)
	}
}

func TestLostNodeIsReplacedAfterDelayWithFewMoves(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(3, rapid.IntRange(1, 20).Draw(t, "shards"), make([]string, rapid.IntRange(4, 12).Draw(t, "nodes"))...)
		w.found(3)
		w.settle(t, 1<<30)
		w.added = 0
		lost := &w.Nodes[rapid.IntRange(0, len(w.Nodes)-1).Draw(t, "lost")]
		had := w.loads()[lost.ID]
		lost.Unreachable = replaceAfter - 1
		if c, ok := w.Next(); ok {
			t.Fatalf("%+v although a node is away for a moment", c)
		}
		lost.Unreachable = replaceAfter
		w.settle(t, 1<<30)
		if w.added < had || w.added > had+had/4+len(w.Nodes) {
			t.Fatalf("%d replicas were made when a node with %d was lost", w.added, had)
		}
		for i, s := range w.Shards {
			if slices.Contains(s.Voters, lost.ID) || len(s.Voters) != 3 {
				t.Fatalf("shard %d is at %v", i, s.Voters)
			}
		}
	})
}

func TestRepairContinuesWhileHalfOfTheNodesAreDown(t *testing.T) {
	c := Cluster{Replicas: 3, ReplaceAfter: time.Minute, Shards: []Shard{{Voters: ids(1, 2, 4)}}, Nodes: []Node{
		{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4, Unreachable: time.Hour}, {ID: 5, Unreachable: time.Hour}, {ID: 6, Unreachable: time.Hour},
	}}
	if got, _ := c.Next(); got != (Change{Kind: replica.AddMember, Node: 3}) {
		t.Errorf("got %+v, want node 3 to be added", got)
	}
}

func TestRebalancingWaitsWhileHalfOfTheNodesAreDown(t *testing.T) {
	w := newWorld(3, 4, make([]string, 6)...)
	w.found(3)
	if _, ok := w.Next(); !ok {
		t.Error("nothing changes although all are there")
	}
	for i := range 3 {
		w.Nodes[3+i].Unreachable = time.Hour
	}
	if c, ok := w.Next(); ok {
		t.Errorf("%+v although half of the nodes are away", c)
	}
}

func TestPlacementPriorities(t *testing.T) {
	for _, c := range []struct {
		name   string
		shards []Shard
		nodes  []Node
		want   string
	}{
		{"too few live ones", []Shard{{Voters: ids(1, 2, 4)}, {Voters: ids(1, 2, 3)}}, []Node{{ID: 3, Unreachable: time.Hour}},
			"1 shard 1 node 4"},
		{"a learner has to vote first", []Shard{{Voters: ids(1, 2, 3), Learners: ids(4)}}, nil, "none"},
		{"a busy shard has to wait", []Shard{{Voters: ids(1, 2, 3, 4), Busy: true}}, nil, "none"},
		{"one too many", []Shard{{Voters: ids(1, 2, 3, 4)}}, nil, "2 shard 0 node 4"},
		{"one too many, and another shard has too few", []Shard{{Voters: ids(1, 2)}, {Voters: ids(1, 2, 3, 4)}}, nil, "2 shard 1 node 2"},
		{"one too many, another is away", []Shard{{Voters: ids(1, 2, 3, 4)}}, []Node{{ID: 2, Unreachable: 1}}, "2 shard 0 node 2"},
		{"gone with all it had", []Shard{{Voters: ids(1, 2, 3)}}, []Node{{ID: 2, Removed: true}}, "2 shard 0 node 2"},
		{"one that leaves is replaced first", []Shard{{Voters: ids(1, 2, 3)}}, []Node{{ID: 2, Leaving: true}}, "1 shard 0 node 4"},
		{"nobody can replace it yet", []Shard{{Voters: ids(1, 2, 3)}}, []Node{{ID: 2, Leaving: true}, {ID: 4, Unreachable: time.Hour}}, "none"},
		{"nobody ever can", []Shard{{Voters: ids(1, 2, 3)}}, []Node{{ID: 2, Leaving: true}, {ID: 4, Removed: true}}, "2 shard 0 node 2"},
		{"a node that is not known", []Shard{{Voters: ids(1, 2, 9)}}, nil, "none"},
	} {
		w := newWorld(3, 0, make([]string, 4)...)
		w.Shards = c.shards
		for _, n := range c.nodes {
			w.Nodes[n.ID-1] = n
		}
		got := "none"
		if change, ok := w.Next(); ok {
			got = fmt.Sprintf("%d shard %d node %d", change.Kind, change.Shard, change.Node)
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

// The nodes had started on empty disks, which removed their IDs, and have returned with their old ones.
func TestShardLeavesRemovedNodesThatAreItsQuorum(t *testing.T) {
	for _, c := range []struct{ replicas, removed int }{{1, 1}, {3, 2}, {3, 3}} {
		w := newWorld(c.replicas, 1, make([]string, 6)...)
		w.found(c.replicas)
		for i := range c.removed {
			w.Nodes[i].Removed = true
		}

		w.settle(t, 1<<30)
		w.check(t)
	}
}

func ids(all ...topology.NodeID) []topology.NodeID { return all }

func TestRepairAvoidsANodeWithoutDiskSpace(t *testing.T) {
	for _, learners := range [][]topology.NodeID{nil, {3}} {
		c := Cluster{
			Replicas: 3, Nodes: []Node{{ID: 1}, {ID: 2}, {ID: 3, LowDisk: true}, {ID: 4}},
			Shards: []Shard{{Voters: []topology.NodeID{1, 2}, Learners: learners}},
		}
		if got, _ := c.Next(); got != (Change{Kind: replica.AddMember, Node: 4}) {
			t.Errorf("with learners %v: got %+v, want node 4 added", learners, got)
		}
	}
}

// The node has been down since before the registry recorded the zones.
func TestSurplusReplicaInUnknownZoneIsKeptDuringRestart(t *testing.T) {
	w := newWorld(3, 1, "a", "a", "b", "")
	w.found(4)
	w.Nodes[3].Unreachable = time.Second
	if got, found := w.Next(); found {
		t.Errorf("got %+v, want no change while node 4 restarts", got)
	}
}

func TestUnknownZonesAreTreatedAsDistinct(t *testing.T) {
	w := newWorld(3, 1, "a", "a", "b", "", "")
	w.found(5)
	w.Nodes[3].Unreachable, w.Nodes[4].Unreachable = time.Second, time.Second
	if got, found := w.Next(); found {
		t.Errorf("got %+v, want no change while nodes 4 and 5 restart", got)
	}
}

func TestLastReplicaInZoneIsKeptDuringRestart(t *testing.T) {
	for _, c := range []struct {
		down    topology.NodeID
		since   time.Duration
		dropped topology.NodeID
	}{{4, time.Second, 0}, {4, restartTime, 4}, {1, time.Second, 1}} {
		w := newWorld(3, 1, "a", "a", "b", "c")
		w.found(4)
		w.Nodes[c.down-1].Unreachable = c.since
		if got, _ := w.Next(); got.Node != c.dropped {
			t.Errorf("node %d is down for %v: got %+v, want the removal of node %d", c.down, c.since, got, c.dropped)
		}
	}
}

package membership

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// placed returns a world of four nodes with a registry, whose reconcilers place shards until ctx ends.
func placed(ctx context.Context, t *testing.T, wanted int, leaders ...topology.NodeID) *world {
	w := fourNodes(t, wanted, leaders...)
	w.runControllers(ctx)
	return w
}

// fourNodes returns a world that is too small for a control group, which its replicas do not implement.
func fourNodes(t *testing.T, wanted int, leaders ...topology.NodeID) *world {
	w := newWorld(t, leaders...)
	w.places = cluster.Peers{}
	for id, name := range []string{"a:1", "b:2", "c:3", "d:4"} {
		id := topology.NodeID(id + 1)
		w.places[id] = name
		cfg := w.reconcilers[1].cfg
		cfg.Self, cfg.Address, cfg.ReplicationFactor = id, name, wanted
		cfg.Replicas, cfg.Network, cfg.Parts = replicas{w, id}, network{w, id}, replicas{w, id}.parts()
		w.reconcilers[id] = New(cfg)
		w.reconcilers[id].gossip.informed.Store(true)
	}
	for _, s := range w.shards {
		s.Voters = []topology.NodeID{1, 2, 3, 4}
	}
	return w
}

func (w *world) runControllers(ctx context.Context) {
	for _, r := range w.reconcilers {
		go r.RunController(ctx)
	}
}

// wantShards checks the replica count of every shard, and returns the shard count of each node.
func (w *world) wantShards(t *testing.T, replicas int) map[topology.NodeID]int {
	t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	has := map[topology.NodeID]int{}
	for i, s := range w.shards {
		if len(s.Voters) != replicas {
			t.Errorf("shard %d lives on %d, want %d nodes", i, s.Voters, replicas)
		}
		for _, id := range s.Voters {
			has[id]++
		}
	}
	return has
}

func TestShardsFollowNodeRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w := placed(ctx, t, 3, 1, 2, 3, 1, 2)
		time.Sleep(time.Minute)
		if has := w.wantShards(t, 3); slices.Contains([]int{has[1], has[2], has[3], has[4]}, 0) {
			t.Errorf("the nodes have %v shards", has)
		}
		ask := func(change desired, id topology.NodeID) (last string) {
			if err := w.reconcilers[2].change(t.Context(), change, id, func(text string) { last = text }); err != nil {
				return err.Error()
			}
			time.Sleep(time.Minute) // other shards may still be moving
			return last
		}
		if said := ask(empty, 3); said != "node 3 is empty" || w.wantShards(t, 3)[3] != 0 {
			t.Errorf("a node that is to be empty: %q", said)
		}
		if said := ask(undrain, 3); said != "node 3 can lead shards again" {
			t.Errorf("one that is to stay: %q", said)
		}
		if w.wantShards(t, 3)[3] == 0 {
			t.Error("a node that stays again has no shard")
		}
		said := ask(remove, 4)
		if !strings.Contains(said, "node 4 is") || w.wantShards(t, 3)[4] != 0 || !w.reconcilers[2].known().Is(4, controller.Removed) {
			t.Errorf("a node that is removed: %q", said)
		}
		if said := ask(remove, 9); said != unknownNode(9).Error() {
			t.Errorf("a node that never was: %q", said)
		}
	})
}

// The controller transfers leadership, and would lead again before the next controller's first round.
func TestControllerCanGiveUpItsOwnShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w := placed(ctx, t, 3, 4)
		time.Sleep(time.Minute)
		w.wantShards(t, 3)
	})
}

// The sender has abandoned the requests, and the node has been undrained since.
func TestStaleRequestDoesNotEvacuateNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w := placed(ctx, t, 3, 1)
		time.Sleep(time.Minute)
		r := w.reconcilers[1]
		before := r.known().Version
		if err := r.change(t.Context(), undrain, 4, func(string) {}); err != nil {
			t.Fatal(err)
		}
		for _, c := range []struct {
			since  uint64
			want   state
			leaves bool
		}{{0, waits, false}, {before, rejected, false}, {before + 1, done, true}} {
			got := r.reconcileHere(t.Context(), request{Desired: empty, Node: 4, Since: c.since})
			rec, err := r.updateRegistry(t.Context(), func(*controller.Registry) bool { return false })
			if got.State != c.want || err != nil || rec.Is(4, controller.Leaving) != c.leaves {
				t.Errorf("a request since version %d of %d: %+v, %+v, %v", c.since, before, got, rec, err)
			}
		}
	})
}

func TestUndrainDoesNotCancelTheRemovalOfAFormerID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w := placed(ctx, t, 3, 1)
		time.Sleep(time.Minute)
		r := w.reconcilers[1]
		before := r.known().Version
		if err := r.change(t.Context(), undrain, 4, func(string) {}); err != nil {
			t.Fatal(err)
		}
		w.mu.Lock()
		w.dead = 4
		w.mu.Unlock()
		got := r.reconcileHere(t.Context(), request{Desired: replace, Node: 4, Since: before})
		rec, err := r.updateRegistry(t.Context(), func(*controller.Registry) bool { return false })
		if got.State == rejected || err != nil || !rec.Is(4, controller.Removed) {
			t.Errorf("got %+v, the registry %+v and %v, want node 4 removed", got, rec, err)
		}
	})
}

// The removal took the node out of shard 0 before the registry existed, and continues with the next shard.
func TestRemovalStartedBeforeRegistryCreationIsRecorded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w := placed(ctx, t, 0, slices.Repeat([]topology.NodeID{1, 2}, 50)...)
		time.Sleep(2 * time.Second)
		r := w.reconcilers[1]
		if _, err := r.retry(t.Context(), request{Shard: 1, Desired: remove, Node: 4}, r.debug); err != nil {
			t.Fatal(err)
		}
		rec, err := r.updateRegistry(t.Context(), func(*controller.Registry) bool { return false })
		if err != nil || !rec.Is(4, controller.Removed) {
			t.Errorf("the record has %+v, %v", rec, err)
		}
	})
}

func TestDefaultReplicatesAllShardsToAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w := placed(ctx, t, 0, 1, 2)
		w.mu.Lock()
		w.shards[1].Voters = []topology.NodeID{1, 2, 3}
		w.mu.Unlock()
		time.Sleep(time.Minute)
		w.wantShards(t, 4)
	})
}

// loseReplica removes a replica from a shard, and keeps the shard too busy to replace it for a while.
func (w *world) loseReplica() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.shards[1].Voters = []topology.NodeID{1, 2}
	w.shards[1].says = slices.Repeat([]error{replica.ErrBusy}, 20)
}

func TestNodeWithoutRegistryStaysJoiningUntilVoterInAllShards(t *testing.T) {
	r := &Reconciler{cfg: Config{Self: 4}}
	r.registry.Store(&controller.Registry{})
	voter := replica.Status{Format: codec.NewestFormat, Members: topology.Members{Voters: []topology.NodeID{1, 2, 3, 4}}}
	if !r.IsJoining([]replica.Status{voter, {}}) {
		t.Error("the node has joined without a replica of shard 1")
	}
	if r.IsJoining([]replica.Status{voter, voter}) {
		t.Error("the node still joins with all its replicas")
	}
}

func TestNodeStaysJoiningUntilAllShardsAreFullyReplicated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w := placed(ctx, t, 3, 1, 2)
		w.loseReplica()
		w.mu.Lock()
		w.shards[0].Claims = []topology.Claim{{Node: 4, By: "d:4"}} // not a bootstrap member
		w.mu.Unlock()
		joins := func() bool {
			all, err := w.reconcilers[4].cfg.Replicas.Status()
			return err != nil || w.reconcilers[4].IsJoining(all)
		}
		time.Sleep(controllerInterval + time.Second)
		if !joins() {
			t.Error("a node has joined while a shard lacks a replica")
		}
		time.Sleep(time.Minute)
		if joins() {
			t.Error("a node still joins when all shards have their replicas")
		}
		w.loseReplica()
		time.Sleep(controllerInterval + time.Second)
		if joins() {
			t.Error("a node that has joined joins again when a shard loses a replica")
		}
	})
}

func TestJoinIsLoggedWhenNodeIsReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w := fourNodes(t, 3, 1, 2)
		w.loseReplica()
		var log sharedLog
		r := w.reconcilers[4]
		r.cfg.Logger, r.cfg.Replicas = slog.New(slog.NewTextHandler(&log, nil)), newcomer{replicas{w, 4}}
		w.runControllers(ctx)
		go r.Watch(ctx)
		time.Sleep(2 * time.Second)
		if got := log.String(); !strings.Contains(got, "joining the cluster") || strings.Contains(got, "joined the cluster") {
			t.Errorf("while a shard lacks a replica the log has %q", got)
		}
		time.Sleep(time.Minute)
		if got := log.String(); strings.Count(got, "joined the cluster") != 1 {
			t.Errorf("when all shards have their replicas the log has %q", got)
		}
	})
}

func TestNonMemberDoesNotReportShardAsLeaderless(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		w.reconcilers[1].cfg.Replicas = newcomer{replicas{w, 1}}
		said, err := w.reconcile(t, time.Minute, drop, 3)
		if want := []string{"looking for the leader", "node 3 is removed"}; err != nil || !slices.Equal(said, want) {
			t.Errorf("it says %q, %v", said, err)
		}
	})
}

// newcomer is a node whose replicas know nothing of their shards.
type newcomer struct{ replicas }

func (n newcomer) GroupStatus() ([]replica.Status, error) { return n.Status() }

func (n newcomer) Status() (all []replica.Status, err error) {
	for i := range n.shards {
		all = append(all, replica.Status{Shard: topology.ShardID(i)})
	}
	return all, nil
}

func TestProgressReportsAreNeverEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w := placed(ctx, t, 3, 1)
		time.Sleep(time.Minute)
		lose := func(messages int) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.lose = messages
		}
		lose(1000)
		time.AfterFunc(requestTimeout, func() { lose(0) })
		var said []string
		if err := w.reconcilers[2].change(t.Context(), empty, 4, func(text string) { said = append(said, text) }); err != nil {
			t.Fatal(err)
		}
		if len(said) < 2 || slices.Contains(said, "") {
			t.Errorf("the news are %q", said)
		}
	})
}

// The node requested an ID just before the registry was created, and the response was lost.
func TestNewNodeKeepsIDAssignedBeforeRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w := fourNodes(t, 0, 1)
		w.shards[0].Learners, w.shards[0].Claims = []topology.NodeID{5}, []topology.Claim{{Node: 5, By: "e:5"}}
		w.runControllers(ctx)
		time.Sleep(time.Second + minPause)
		if got := w.apply(t, JoinRequest{Address: "e:5", Account: "1", Region: "here"}); got.Node != 5 {
			t.Errorf("admitted with %+v", got)
		}
	})
}

func TestNewNodeIsRegistered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w := placed(ctx, t, 0, 1)
		time.Sleep(time.Second + minPause)
		f := JoinRequest{Address: "e:5", Account: "1", Region: "here"}
		for range 2 {
			if got := w.apply(t, f); got.Node != 5 {
				t.Errorf("admitted with %+v", got)
			}
		}
		if got := w.apply(t, JoinRequest{Address: "f:6", Account: "1", Region: "here"}); got.Node != 6 {
			t.Errorf("the next one is admitted with %+v", got)
		}
		f.FormerIDs = []topology.NodeID{5}
		if got := w.apply(t, f); got.Node != 7 {
			t.Errorf("without its data it is admitted with %+v", got)
		}
		if w.changes > 0 {
			t.Errorf("shards have changed their members %d times", w.changes)
		}
	})
}

// controlLeader is a node that leads the control group, besides its shards.
type controlLeader struct {
	replicas
	stored *queue.Nodes // in the control group
}

func (c controlLeader) GroupStatus() ([]replica.Status, error) {
	all, err := c.Status()
	control := all[0]
	control.Shard = topology.ControlShard
	return append(all, control), err
}

func (c controlLeader) Registry(shard topology.ShardID) (*queue.Nodes, error) {
	if shard == topology.ControlShard {
		return c.stored, nil
	}
	return c.replicas.Registry(shard)
}

// Any node may write the registry, and does not announce that.
func TestControllerReadsTheControlGroupIfItAlsoLeadsShard0(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		const nodes = `"control":[1,2,3],"nodes":[{"id":1,"state":"stays","met":true,"settled":true},` +
			`{"id":2,"state":"stays","met":true,"settled":true},{"id":3,"state":"stays","met":true,"settled":true}]`
		w.record = queue.Nodes{Version: 1, Document: `{"version":1,` + nodes + `}`}
		r := w.reconcilers[1]
		r.cfg.Replicas = controlLeader{replicas{w, 1}, &queue.Nodes{Version: 1, Document: `{"version":2,"shards":2,` + nodes + `}`}}
		if _, err := r.runControllerRound(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := r.known().Shards; got != 2 {
			t.Errorf("the controller aims at %d shards, want 2", got)
		}
	})
}

func TestDelayedJoinRequestAddsNoSecondMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w := fourNodes(t, 0, 1)
		w.runControllers(ctx)
		time.Sleep(time.Second + minPause)
		leader := w.reconcilers[1]
		var sent [][]byte
		ask := func(ctx context.Context, _ string, request []byte) ([]byte, error) {
			sent = append(sent, request)
			return w.reconcilers[2].HandleJoin(ctx, request), nil
		}
		join := func(address string, want topology.NodeID) {
			t.Helper()
			a := JoinRequest{Address: address, Account: "1", Region: "here"}
			if got, err := Join(ctx, leader.rt, ask, []string{"b:2"}, a, leader.cfg.Logger); err != nil || got.Node != want {
				t.Fatalf("%s is admitted with %+v, %v; want ID %d", address, got, err, want)
			}
		}
		join("e:5", 5)
		// The node starts, and is unreachable when its requests arrive again.
		if _, err := leader.updateRegistry(ctx, func(rec *controller.Registry) bool {
			n := rec.Node(5)
			if n != nil {
				n.Started = true
			}
			return n != nil
		}); err != nil {
			t.Fatal(err)
		}
		for _, request := range sent {
			leader.HandleJoin(ctx, request)
		}
		join("f:6", 6)
	})
}

// sharedLog is a log that a test can read while a task writes to it.
type sharedLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *sharedLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *sharedLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func TestJoinRequestWakesTheController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, began := placed(t.Context(), t, 3, 1), time.Now()
		request, _ := json.Marshal(JoinRequest{Address: "e:5", Account: "1", Region: "here", Wanted: 5})
		got := w.reconcilers[1].admit(t.Context(), request) // needs the registry, which the controller creates
		if took := time.Since(began); got.Node != 5 || took > learnPause {
			t.Errorf("the response is %+v after %v", got, took)
		}
	})
}

package membership

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/control/survey"
	"sqsd/node/disk/memdisk"
	"sqsd/node/host"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/settings"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
	"sqsd/wire"
)

// world is a cluster of three nodes whose shards apply changes immediately.
type world struct {
	mu          sync.Mutex
	shards      []*shard
	reconcilers map[topology.NodeID]*Reconciler
	lose        int // number of upcoming messages to drop
	changes     int // number of changes applied
	places      cluster.Peers
	dead        topology.NodeID // an unreachable node
	record      queue.Nodes     // in shard 0
}

// shard holds a shard's members, and its leader's responses to the next changes.
type shard struct {
	leader topology.NodeID
	topology.Members
	says []error
}

func newWorld(t *testing.T, leaders ...topology.NodeID) *world {
	t.Helper()
	w := &world{reconcilers: map[topology.NodeID]*Reconciler{}, places: cluster.Peers{1: "a:1", 2: "b:2", 3: "c:3", 4: "d:4"}}
	for _, leader := range leaders {
		w.shards = append(w.shards, &shard{leader: leader, Members: topology.Members{Voters: []topology.NodeID{1, 2, 3}}})
	}
	for _, id := range []topology.NodeID{1, 2, 3} {
		w.reconcilers[id] = New(Config{
			Self: id, Cluster: func() cluster.ID { return cluster.ID{1} }, Shards: len(leaders), Settings: agreed(t), Format: codec.NewestFormat,
			Parts:   replicas{w, id}.parts(),
			Missing: func() []topology.NodeID { return nil }, Replicas: replicas{w, id}, Network: network{w, id},
			Runtime: goroutine.Runtime{}, Logger: slog.New(slog.DiscardHandler),
		})
		w.reconcilers[id].gossip.informed.Store(true)
	}
	return w
}

// agreed returns settings that are in effect without a vote.
func agreed(t *testing.T) *settings.Agreement {
	a := settings.New(settings.Settings{Account: "1", Region: "here", ReplaceAfter: time.Minute}, goroutine.Runtime{}, nil)
	if err := a.Open(settings.Config{IsSingleNode: true, Log: memdisk.Open(func(done func()) { done() }).Log}); err != nil {
		t.Fatal(err)
	}
	return a
}

// replicas are the replicas of one node in a world.
type replicas struct {
	*world
	self topology.NodeID
}

func (replicas) AddShards([][]topology.NodeID) error                               { return nil }
func (replicas) SetClusterFormat(codec.Format)                                     {}
func (replicas) AddControlGroup([]topology.NodeID) error                           { return nil }
func (replicas) Settle(int)                                                        {}
func (replicas) ReadIndex(context.Context, topology.ShardID) (uint64, *wire.Error) { return 0, nil }

func (r replicas) DoWithRetry(ctx context.Context, _ topology.ShardID, req wire.Request) (wire.Response, *wire.Error) {
	return r.DoIn(ctx, 0, req)
}

func (r replicas) Status() (all []replica.Status, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, g := range r.shards {
		all = append(all, replica.Status{
			Shard: topology.ShardID(len(all)), Member: g.ID(r.self), Leader: g.leader, Leading: g.leader == r.self, Members: g.Members,
			Format: codec.NewestFormat,
		})
	}
	return all, nil
}

func (r replicas) parts() *survey.Parts {
	return &survey.Parts{Totals: func(context.Context, topology.NodeID) (totals []host.Total, err error) {
		all, err := r.Status()
		for _, s := range all {
			if host.IsMember(s) {
				totals = append(totals, host.Total{Status: s})
			}
		}
		return totals, err
	}}
}

func (r replicas) GroupStatus() ([]replica.Status, error) { return r.Status() }

func (r replicas) Registry(topology.ShardID) (*queue.Nodes, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return new(r.record), nil
}

func (r replicas) DoIn(_ context.Context, _ topology.ShardID, req wire.Request) (wire.Response, *wire.Error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if put, is := req.(*queue.PutNodesCommand); is && put.Version > r.record.Version {
		r.record = put.Nodes
	}
	return new(r.record), nil
}

func (r replicas) Drain(drained bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, g := range r.shards {
		if drained && g.leader == r.self {
			g.leader = r.self%3 + 1
		}
	}
}

func (r replicas) ChangeMembers(_ context.Context, id topology.ShardID, change replica.MemberChange) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	g := r.shards[id]
	if len(g.says) > 0 {
		err := g.says[0]
		g.says = g.says[1:]
		return err
	}
	switch id := change.Member.Node(); {
	case change.Member != g.ID(id):
		return replica.ErrWasRemoved
	case change.Kind == replica.AddMember:
		g.Learners = append(slices.Clone(g.Learners), id)
	case change.Kind == replica.PromoteMember: // the learner has already caught up
		g.Voters = append(slices.Clone(g.Voters), id)
		g.Learners = slices.DeleteFunc(slices.Clone(g.Learners), func(l topology.NodeID) bool { return l == id })
		return nil
	case id == g.leader:
		g.leader = g.Voters[(slices.Index(g.Voters, id)+1)%len(g.Voters)]
		time.AfterFunc(1500*time.Millisecond, func() { r.handBack(g, id) })
		return replica.ErrIsLeader
	case slices.Contains(g.Voters, id):
		g.Voters = slices.DeleteFunc(slices.Clone(g.Voters), func(v topology.NodeID) bool { return v == id })
		g.Removed = append(slices.DeleteFunc(slices.Clone(g.Removed), func(m topology.MemberID) bool { return m.Node() == id }), change.Member)
	default:
		return replica.ErrWasRemoved
	}
	r.changes++
	return nil
}

// handBack returns leadership to a node, as a real shard does to its preferred leader.
func (w *world) handBack(s *shard, id topology.NodeID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if slices.Contains(s.Voters, id) {
		s.leader = id
	}
}

// network connects a node to its peers. Node 4 does not exist.
type network struct {
	*world
	self topology.NodeID
}

func (n network) Send(to topology.NodeID, _ topology.ShardID, frame []byte) {
	n.mu.Lock()
	lost := n.lose > 0
	if lost {
		n.lose--
	}
	n.mu.Unlock()
	if s := n.reconcilers[to]; s != nil && !lost {
		s.Deliver(n.self, frame)
	}
}

func (n network) Downtime(topology.NodeID) time.Duration { return 0 }
func (n network) Failure(topology.NodeID) error          { return nil }

func (n network) Known() cluster.Peers {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.places)
}

func (n network) Reaches(id topology.NodeID) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return id != n.self && id != n.dead
}

func (n network) Forget(topology.NodeID) {}

// reconcile runs the reconciler of node 1, and returns its progress reports.
func (w *world) reconcile(t *testing.T, within time.Duration, want desired, id topology.NodeID) (reports []string, err error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	err = w.reconcilers[1].reconcile(ctx, want, id, func(_ topology.ShardID, text string) { reports = append(reports, text) })
	return reports, err
}

func TestNodeReachesDesiredStateInAllShardsUnderAnyLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 2, 2)
		w.lose = 1 // a request
		for range 2 {
			if reports, err := w.reconcile(t, time.Minute, promote, 4); err != nil || reports[len(reports)-1] != "node 4 is a voter" {
				t.Errorf("%v; reported %q", err, reports)
			}
			w.lose = 2 // and a response
			if reports, err := w.reconcile(t, time.Minute, drop, 3); err != nil || reports[len(reports)-1] != "node 3 is removed" {
				t.Errorf("%v; reported %q", err, reports)
			}
		}
		for i, g := range w.shards {
			if !slices.Equal(g.Voters, []topology.NodeID{1, 2, 4}) {
				t.Errorf("shard %d has the voters %d", i, g.Voters)
			}
		}
		if w.changes != 3 {
			t.Errorf("%d removals were made, want one in each shard", w.changes)
		}
	})
}

// The node has left the shard and rejoined it.
func TestStaleRemovalDoesNotRemoveRejoinedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.shards[0].Removed = []topology.MemberID{3}
		late := request{Desired: drop, Node: 3}
		if a := w.reconcilers[1].ask(t.Context(), 1, late); a.State != done || w.changes > 0 {
			t.Errorf("a late request is answered %+v, and makes %d changes", a, w.changes)
		}
		late.Member = w.shards[0].ID(3)
		if a := w.reconcilers[1].ask(t.Context(), 1, late); a.Text != "node 3 is removed" {
			t.Errorf("one that is meant is answered %+v", a)
		}
	})
}

func TestDrainIsExecutedByTargetNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3, 2, 3)
		w.storeRegistry(t)
		w.lose = 1
		for _, c := range []struct {
			change   desired
			id, dead topology.NodeID
			says     string
		}{
			{drain, 3, 4, "node 3 is not responding; node 3 still leads 2 shards; transferring leadership; node 3 is drained"},
			{undrain, 3, 4, "node 3 can lead shards again"},
			{drain, 1, 4, "node 1 still leads 2 shards; transferring leadership; node 1 is drained"},
			{drain, 2, 2, "node 2 is unreachable"},
			{drain, 4, 4, unknownNode(4).Error()},
		} {
			var said []string
			w.dead = c.dead
			if err := w.reconcilers[1].change(t.Context(), c.change, c.id, func(text string) { said = append(said, text) }); err != nil {
				said = append(said, err.Error())
			}
			if got := strings.Join(said, "; "); got != c.says {
				t.Errorf("%s %d: reported %q, want %q", c.change, c.id, got, c.says)
			}
		}
	})
}

func TestLeaderResponseDeterminesNextStep(t *testing.T) {
	for _, c := range []struct {
		name  string
		state desired
		says  error
		want  string // the last progress report on success, otherwise part of the error
		fine  bool
	}{
		{"under way", promote, replica.ErrChangeInProgress, "node 4 is a voter", true},
		{"busy", promote, replica.ErrBusy, "node 4 is a voter", true},
		{"unknown", promote, replica.ErrOutcomeUnknown, "node 4 is a voter", true},
		{"no decision", promote, context.DeadlineExceeded, "node 4 is a voter", true},
		{"deposed", promote, replica.NotLeaderError{Leader: 2}, "node 4 is a voter", true},
		{"deposed, nobody known", promote, replica.NotLeaderError{}, "node 4 is a voter", true},
		{"added was removed", promote, replica.ErrWasRemoved, "shard 0: " + replica.ErrWasRemoved.Error(), false},
		{"too few", drop, replica.ErrWouldLoseQuorum, "node 4 is removed", true},
		{"leads", drop, replica.ErrIsLeader, "node 4 is removed", true},
		{"removed was removed", drop, replica.ErrWasRemoved, "node 4 is removed", true},
		{"no member", drop, replica.ErrNotMember, "node 4 is not a member", true},
		{"last voter", drop, replica.ErrLastVoter, "shard 0: " + replica.ErrLastVoter.Error(), false},
		{"nonsense", "praise", nil, `does not support the operation "praise"`, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 1)
			w.shards[0].says = []error{c.says}
			reports, err := w.reconcile(t, time.Minute, c.state, 4)
			if (c.fine && (err != nil || reports[len(reports)-1] != c.want)) || (!c.fine && (err == nil || !strings.Contains(err.Error(), c.want))) {
				t.Errorf("%s: %v; reported %q, want %q", c.name, err, reports, c.want)
			}
		})
	}
}

// apply sends a join request to node 2. It accepts any offer, and retries once if no ID is assigned.
func (w *world) apply(t *testing.T, a JoinRequest) (got JoinResponse) {
	t.Helper()
	a.Wanted = 1
	for try := 0; try < 3 && got.Node == 0; try++ {
		got = w.applyOnce(t, a)
		a.Wanted = max(a.Wanted, got.Offer)
	}
	return got
}

func (w *world) applyOnce(t *testing.T, a JoinRequest) (got JoinResponse) {
	t.Helper()
	question, err := json.Marshal(a)
	if err == nil {
		err = json.Unmarshal(w.reconcilers[2].HandleJoin(t.Context(), question), &got)
	}
	if err != nil {
		t.Fatal(err)
	}
	return got
}

func TestNewNodeGetsNextIDDespiteRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 2)
		w.places = cluster.Peers{1: "a:1", 2: "b:2", 3: "c:3"}
		w.shards[0].Removed = []topology.MemberID{4}
		w.storeRegistry(t)
		e := JoinRequest{Address: "e:5", Account: "1", Region: "here"}
		for range 2 {
			w.lose = 1
			if got := w.apply(t, e); got.Node != 5 || got.Cluster != (cluster.ID{1}) || got.Shards != 2 || len(got.Peers) != 3 {
				t.Errorf("admitted with %+v", got)
			}
		}
		if got := w.apply(t, JoinRequest{Address: "f:6", Account: "1", Region: "here", Shards: 2}); got.Node != 6 {
			t.Errorf("the next one is admitted with %+v", got)
		}
		e.FormerIDs = []topology.NodeID{5} // it lost its data before it became a voter
		if got := w.apply(t, e); got.Node != 7 {
			t.Errorf("without its data it is admitted with %+v", got)
		}
		e.Cluster = cluster.ID{2}
		if got := w.apply(t, e); got.Node != 0 || got.Rejected || !strings.Contains(got.Reason, "now belongs to cluster 01") {
			t.Errorf("a node of another cluster gets %+v", got)
		}
		e.Cluster = cluster.ID{1}
		w.places[7] = "e:5"
		if got := w.apply(t, e); got.Node != 0 || got.Rejected || !strings.Contains(got.Reason, "node 7 is already at e:5") {
			t.Errorf("another one at its address gets %+v", got)
		}
	})
}

func TestJoinMessagesKeepTheirEncoding(t *testing.T) {
	for want, v := range map[string]any{
		`{"address":"e:5","cluster":"02000000000000000000000000000000","account":"1","region":"here","shards":2,"was":[3]}`: JoinRequest{
			Address: "e:5", Cluster: cluster.ID{2}, Account: "1", Region: "here", Shards: 2, FormerIDs: []topology.NodeID{3}},
		`{"node":5,"cluster":"01000000000000000000000000000000","shards":2,"peers":"1=a:1","before":[3]}`: JoinResponse{
			Node: 5, Cluster: cluster.ID{1}, Shards: 2, Peers: cluster.Peers{1: "a:1"}, Predecessors: []topology.NodeID{3}},
		`{"why":"no","refused":true}`: JoinResponse{Reason: "no", Rejected: true},
	} {
		if got, err := json.Marshal(v); err != nil || string(got) != want {
			t.Errorf("written as %s, %v, want %s: nodes of different versions would not understand each other", got, err, want)
		}
	}
}

func TestJoinWithConflictingSettingsIsRejected(t *testing.T) {
	w := newWorld(t, 1)
	for says, a := range map[string]JoinRequest{
		"the cluster has --account 1, not 2":       {Address: "e:5", Account: "2", Region: "here"},
		"the cluster has --region here, not there": {Address: "e:5", Account: "1", Region: "there"},
		"the cluster has --shards 1, not 8":        {Address: "e:5", Account: "1", Region: "here", Shards: 8},
		`--peer-address "e" must be host:port`:     {Address: "e", Account: "1", Region: "here"},
	} {
		if got := w.apply(t, a); !got.Rejected || got.Reason != says {
			t.Errorf("%+v gets %+v, want %q", a, got, says)
		}
	}
}

func TestNewNodeReplacesPredecessorAtSameAddress(t *testing.T) {
	for _, c := range []struct {
		name        string
		was, before []topology.NodeID
		moves       bool // node 2, after a while
		soon, late  []topology.NodeID
	}{
		{"it was that itself", []topology.NodeID{2}, []topology.NodeID{2}, false, []topology.NodeID{1, 3}, []topology.NodeID{1, 3}},
		{"it does not know", nil, []topology.NodeID{2}, false, []topology.NodeID{1, 2, 3}, []topology.NodeID{1, 3}},
		{"that comes back elsewhere", nil, []topology.NodeID{2}, true, []topology.NodeID{1, 2, 3}, []topology.NodeID{1, 2, 3}},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 1, 1, 1)
			w.places, w.dead = cluster.Peers{1: "a:1", 2: "b:2", 3: "b:2"}, 2
			for _, g := range w.shards {
				g.Voters = []topology.NodeID{1, 2, 3}
			}
			w.storeRegistry(t)
			go w.reconcilers[1].RunController(t.Context())
			want := func(when string, voters []topology.NodeID) {
				w.mu.Lock()
				defer w.mu.Unlock()
				for i, g := range w.shards {
					if !slices.Equal(g.Voters, voters) {
						t.Errorf("%s: %s shard %d has the voters %d, want %d", c.name, when, i, g.Voters, voters)
					}
				}
			}
			for range 2 { // as after a restart
				if err := w.reconcilers[3].CompleteJoin(t.Context(), c.was); err != nil {
					t.Error(err)
				}
				want("soon", c.soon)
			}
			if c.moves {
				w.mu.Lock()
				w.places[2] = "e:2"
				w.mu.Unlock()
			}
			if err := w.reconcilers[3].RemovePredecessors(t.Context(), c.before); err != nil {
				t.Error(err)
			}
			want("late", c.late)
		})
	}
}

func TestTimeoutErrorNamesShardAndReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 1)
		w.shards[1].says = slices.Repeat([]error{replica.ErrWouldLoseQuorum}, 10)
		_, err := w.reconcile(t, 10*minPause, drop, 3)
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "shard 1: "+replica.ErrWouldLoseQuorum.Error()) {
			t.Error(err)
		}
		if left := len(w.shards[1].says); left > 5 {
			t.Errorf("the leader was asked %d times in ten of the shortest pauses", 10-left)
		}
	})
}

func TestMembershipMessagesKeepTheirEncoding(t *testing.T) {
	const question = `{"id":7,"question":{"shard":1,"wish":"vote","node":4}}`
	const reply = `{"id":7,"answer":{"state":"elsewhere","leader":2,"text":"node 2 leads"}}`
	for _, text := range []string{question, reply} {
		m, ok := readMessage([]byte(text))
		if f, err := json.Marshal(m); !ok || err != nil || string(f) != text {
			t.Errorf("%s is written again as %s, %v", text, f, err)
		}
	}
	for _, f := range []string{"{", `{"id":7}`} {
		if m, ok := readMessage([]byte(f)); ok {
			t.Errorf("%s is decoded as %+v", f, m)
		}
	}
}

func FuzzMembershipRequests(f *testing.F) {
	f.Add([]byte(`{"id":7,"question":{"shard":1,"wish":"vote","node":4}}`))
	f.Add([]byte(`{"id":7,"question":{"shard":0,"wish":"remove","node":3,"member":4294967299}}`))
	f.Add([]byte(`{"id":7,"answer":{"state":"waits","member":4294967299,"text":"node 3 has come back since"}}`))
	f.Add([]byte(`{"id":7,"question":{"shard":0,"wish":"admit","for":{"address":"e:5"}}}`))
	f.Add([]byte(`{"id":7,"answer":{"state":"elsewhere","leader":2,"text":"node 2 leads"}}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		m, ok := readMessage(body)
		if !ok {
			return
		}
		again, err := json.Marshal(m)
		if got, ok := readMessage(again); err != nil || !ok || got.ID != m.ID {
			t.Errorf("%s is written again as %s: %v", body, again, err)
		}
		newWorld(t, 1).reconcilers[1].Deliver(2, body)
	})
}

// forgetful is a network that has forgotten the addresses of all peers.
type forgetful struct{ network }

func (forgetful) Reaches(topology.NodeID) bool           { return false }
func (forgetful) Downtime(topology.NodeID) time.Duration { return 0 }

func TestRemovedNodeIsUnreachableAfterItsAddressIsForgotten(t *testing.T) {
	w := newWorld(t, 1)
	r := w.reconcilers[1]
	r.cfg.Network = forgetful{network{w, 1}}
	r.hear(&controller.Registry{Version: 1, Nodes: []controller.Node{{ID: 3, State: controller.Removed}}})
	if r.UnreachableSince(3).IsZero() {
		t.Error("node 3 is reported as reachable")
	}
}

func (network) DeclareLost([]topology.NodeID, func(error)) {}

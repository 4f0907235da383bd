package peers

import (
	"errors"
	"maps"
	"reflect"
	"strings"
	"testing"

	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/identity"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

var (
	ours   = cluster.ID{1}
	second = identity.Incarnation{Data: identity.DataID{2}, Number: 3, Boot: 4}
)

// testNode is node 1 of the bootstrap members 1 and 2. Its writes complete only in sync.
type testNode struct {
	*Table
	t           *testing.T
	store       disk.Store
	completions chan func()
	failure     error
}

func newNode(t *testing.T, hints cluster.Peers) *testNode {
	n := &testNode{t: t, completions: make(chan func(), 10)}
	n.store = memdisk.Open(func(f func()) { n.completions <- f }).Log
	n.start(hints)
	return n
}

func (n *testNode) start(hints cluster.Peers) {
	fail := func(err error) {
		n.Known() // would deadlock under the table's lock
		n.failure = err
	}
	var err error
	n.Table, err = Open(n.t.Context(), Config{
		Identity: identity.Config{Node: 1, Peers: []topology.NodeID{1, 2}, Address: "a:1", Fail: fail},
		Cluster:  ours, Hints: hints, Runtime: goroutine.Runtime{},
		Log: func(post func(func())) disk.Store {
			go func() { post(<-n.completions) }() // the write that Open waits for
			return n.store
		},
	})
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *testNode) sync() {
	for len(n.completions) > 0 {
		n.complete(<-n.completions)
	}
}

func (n *testNode) accept(h identity.Hello) {
	n.t.Helper()
	err := errors.New("Accept did not finish")
	n.Accept(Hello{ours, 2, 1, h}, func(result error) { err = result })
	if n.sync(); err != nil {
		n.t.Fatal(err)
	}
}

func TestAcceptWaitsForSync(t *testing.T) {
	n := newNode(t, nil)
	var events []string
	n.OnChange(func() { events = append(events, n.Candidates()[2]...) })
	h := identity.Hello{Self: second, New: true, Addresses: identity.AddressBook{{Node: 2, Address: "b:1", Incarnation: 3}}}
	n.Accept(Hello{ours, 2, 1, h}, func(err error) {
		if err == nil && n.Admitted() && len(n.Missing()) == 0 {
			events = append(events, "admitted")
		}
	})
	if len(events) > 0 || n.Admitted() {
		t.Errorf("before the sync: events %q, admitted %t", events, n.Admitted())
	}
	if n.sync(); strings.Join(events, " ") != "b:1 admitted" {
		t.Errorf("after the sync: events %q", events)
	}
}

func TestIdentitySurvivesRestart(t *testing.T) {
	n := newNode(t, nil)
	n.accept(identity.Hello{Self: second, New: true})
	before := n.Incarnation()
	n.start(nil)
	if h := n.Hello(2); h.Self.Number != 2 || h.Self.Data != before.Data || h.Peer != second || !n.Admitted() {
		t.Errorf("after %+v: hello %+v, admitted %t", before, h, n.Admitted())
	}
}

func TestHelloDetectsOwnDataLoss(t *testing.T) {
	n := newNode(t, nil)
	respond, err := n.CheckHello(Hello{ours, 2, 1,
		identity.Hello{Self: second, Peer: identity.Incarnation{Data: identity.DataID{9}, Number: 1}}})
	if n.sync(); respond || !errors.Is(err, identity.ErrDataLost) || !errors.Is(n.failure, identity.ErrDataLost) {
		t.Errorf("respond %t, error %v, failure %v", respond, err, n.failure)
	}
}

func TestHelloDetectsPeerDataLoss(t *testing.T) {
	n := newNode(t, nil)
	n.accept(identity.Hello{Self: second, New: true})
	respond, err := n.CheckHello(Hello{ours, 2, 1, identity.Hello{Self: identity.Incarnation{Data: identity.DataID{9}, Number: 1}, New: true}})
	if n.sync(); !respond || err == nil || n.failure != nil {
		t.Errorf("respond %t, error %v, failure %v", respond, err, n.failure)
	}
}

func TestCheckReply(t *testing.T) {
	fresh := identity.Hello{Self: second, New: true}
	for _, c := range []struct {
		name     string
		reply    Hello
		want     error
		wantText string
	}{
		{"the dialed node", Hello{ours, 2, 1, fresh}, nil, ""},
		{"another node", Hello{ours, 3, 1, fresh}, ErrOtherNode, "found node 3, expected node 2"},
		{"meant for another node", Hello{ours, 2, 3, fresh}, ErrOtherNode, "expects node 3"},
		{"another new cluster", Hello{cluster.ID{2, 15: 2}, 2, 1, fresh}, ErrOtherCluster, "the same --peers"},
		{"another running cluster", Hello{cluster.ID{2}, 2, 1, identity.Hello{Self: second}}, ErrClusterExists, ""},
		{"a node that joined later", Hello{ours, 3, 1, identity.Hello{Self: second}}, identity.ErrDataLost, "node 3 has joined"},
	} {
		if err := newNode(t, nil).CheckReply(2, c.reply); !errors.Is(err, c.want) || (err != nil && !strings.Contains(err.Error(), c.wantText)) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestCandidatesPreferAnnounced(t *testing.T) {
	n := newNode(t, cluster.Peers{1: "old:1", 2: "hint:2", 3: "hint:3"})
	n.accept(identity.Hello{Self: second, Addresses: identity.AddressBook{
		{Node: 2, Address: "b:1", Incarnation: 3}, {Node: 4, Address: "a:1", Incarnation: 1}, // node 4 had this node's address
	}})
	if got := n.Candidates(); !reflect.DeepEqual(got, map[topology.NodeID][]string{2: {"b:1", "hint:2"}, 3: {"hint:3"}}) {
		t.Errorf("candidates %v", got)
	}
	if got := n.Known(); !maps.Equal(got, cluster.Peers{1: "a:1", 2: "b:1", 3: "hint:3", 4: "a:1"}) {
		t.Errorf("known %v", got)
	}
}

func TestForgetRemovesCandidates(t *testing.T) {
	n := newNode(t, cluster.Peers{2: "hint:2"})
	n.accept(identity.Hello{Self: second, Addresses: identity.AddressBook{{Node: 2, Address: "b:1", Incarnation: 3}}})
	candidates := n.Candidates()
	n.OnChange(func() { candidates = n.Candidates() })
	if n.Forget(2); len(candidates) > 0 {
		t.Errorf("candidates %v", candidates)
	}
}

func TestRecallRestoresAnnouncedAddress(t *testing.T) {
	n := newNode(t, nil)
	n.accept(identity.Hello{Self: second, Addresses: identity.AddressBook{{Node: 2, Address: "b:1", Incarnation: 3}}})
	var dialed string
	n.OnChange(func() { dialed = strings.Join(n.Candidates()[2], " ") })
	for round := range 2 {
		if n.Forget(2); dialed != "" {
			t.Errorf("round %d: candidates %q after Forget", round, dialed)
		}
		if n.Recall(2); dialed != "b:1" {
			t.Errorf("round %d: candidates %q after Recall", round, dialed)
		}
	}
}

func TestConfiguredAddressPrecedesRecordedAddress(t *testing.T) {
	n := newNode(t, cluster.Peers{2: "old:1"})
	n.cfg.Recorded = cluster.Peers{2: "new:1"}
	if got := strings.Join(n.Candidates()[2], " "); got != "old:1 new:1" {
		t.Errorf("candidates %q, want the hint and then the recorded address", got)
	}
}

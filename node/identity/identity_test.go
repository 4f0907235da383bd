package identity

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/store"
	"sqsd/node/topology"
)

// newStore returns an empty store whose syncs complete before Sync returns.
func newStore() disk.Store { return memdisk.Open(func(done func()) { done() }).Log }

// meeting holds two or three nodes that perform their handshakes in memory.
type meeting struct {
	t      *testing.T
	nodes  map[topology.NodeID]*Identity
	stores map[topology.NodeID]disk.Store
	failed map[topology.NodeID]error
	seed   byte

	addresses map[topology.NodeID]string
}

func newMeeting(t *testing.T, ids ...topology.NodeID) *meeting {
	m := &meeting{
		t: t, nodes: map[topology.NodeID]*Identity{}, stores: map[topology.NodeID]disk.Store{},
		failed: map[topology.NodeID]error{}, addresses: map[topology.NodeID]string{},
	}
	for _, id := range ids {
		m.stores[id] = newStore()
	}
	for _, id := range ids {
		m.start(id)
	}
	return m
}

// start starts a node's next incarnation on its existing store.
func (m *meeting) start(id topology.NodeID) { m.open(id, len(m.stores), false) }

// open starts a node of a cluster whose bootstrap members are numbered from 1.
func (m *meeting) open(id topology.NodeID, nodes int, join bool) {
	m.t.Helper()
	if err := m.try(id, nodes, join); err != nil {
		m.t.Fatal(err)
	}
}

func (m *meeting) try(id topology.NodeID, nodes int, join bool) error {
	m.seed++
	m.failed[id] = nil
	var all []topology.NodeID
	for p := range topology.NodeID(nodes) {
		all = append(all, p+1)
	}
	i, err := Open(Config{
		Node: id, Peers: all, Join: join, Address: m.addresses[id], Store: m.stores[id],
		Random: bytes.NewReader(bytes.Repeat([]byte{m.seed}, 100)), Fail: func(err error) { m.failed[id] = err },
	}, func() {})
	m.nodes[id] = i
	return err
}

// copyOf returns a copy of a node's store.
func (m *meeting) copyOf(id topology.NodeID) disk.Store {
	m.t.Helper()
	var b disk.Batch
	err := m.stores[id].Scan(nil, []byte{0xff}, func(key, value []byte) bool {
		b.Set(key, value)
		return true
	})
	store := newStore()
	if err = errors.Join(err, store.Apply(&b)); err != nil {
		m.t.Fatal(err)
	}
	return store
}

// greet lets one node verify the hello of another.
func (m *meeting) greet(from, to topology.NodeID) (err error) {
	m.nodes[to].Accept(from, m.nodes[from].Hello(to), func(e error) { err = e })
	return err
}

// meet performs a handshake: a sends its hello, b responds unless it must stop, and b records a once a has confirmed.
func (m *meeting) meet(a, b topology.NodeID) error {
	greeting := m.nodes[a].Hello(b)
	self, err := m.nodes[b].Verify(a, greeting)
	if !self {
		err = errors.Join(err, m.greet(b, a))
	}
	if err == nil {
		m.nodes[b].Accept(a, greeting, func(e error) { err = e })
	}
	return err
}

// meetAll performs the handshakes between all three nodes.
func (m *meeting) meetAll() {
	m.t.Helper()
	if err := errors.Join(m.meet(1, 2), m.meet(2, 3), m.meet(3, 1)); err != nil {
		m.t.Fatal(err)
	}
}

func (m *meeting) wantStopped(id topology.NodeID, want error) {
	m.t.Helper()
	if !errors.Is(m.failed[id], want) {
		m.t.Errorf("node %d stops with %v, want %v", id, m.failed[id], want)
	}
}

func (m *meeting) wantRefused(err error, part string) {
	m.t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		m.t.Errorf("got error %v, want one that says %q", err, part)
	}
}

func TestJoiningNodeIsTrackedLikeBootstrapMembers(t *testing.T) {
	m := newMeeting(t, 1, 2)
	m.stores[3] = newStore()
	m.open(3, 2, true)
	if !m.nodes[3].Admitted() || m.nodes[3].Hello(1).New {
		t.Error("node 3 waits for others, or calls itself new")
	}
	if err := m.meet(1, 3); err != nil || m.nodes[1].Admitted() {
		t.Errorf("node 1 takes part %t, without node 2: %v", m.nodes[1].Admitted(), err)
	}
	if err := m.meet(1, 2); err != nil || !m.nodes[1].Admitted() {
		t.Errorf("node 1 has met all that the cluster starts with: %v", err)
	}
	m.stores[3] = newStore()
	m.open(3, 2, true)
	m.wantRefused(m.meet(3, 1), "a different data id")
	m.wantStopped(3, ErrDataLost)
}

func TestBootstrapMembersAreAdmittedAfterAllHandshakes(t *testing.T) {
	m := newMeeting(t, 1, 2, 3)
	for _, pair := range [][2]topology.NodeID{{1, 2}, {1, 3}} {
		if m.nodes[1].Admitted() {
			t.Errorf("node 1 takes part before it has met %v", pair)
		}
		if err := m.meet(pair[0], pair[1]); err != nil {
			t.Fatal(err)
		}
	}
	if !m.nodes[1].Admitted() || m.nodes[2].Admitted() {
		t.Errorf("admitted: node 1 %t, node 2 %t; want true, false", m.nodes[1].Admitted(), m.nodes[2].Admitted())
	}
	// Node 2 restarts before its handshake with node 3. Node 1, which is already admitted, knows it.
	m.start(2)
	if err := errors.Join(m.meet(1, 2), m.meet(2, 3)); err != nil || !m.nodes[2].Admitted() {
		t.Errorf("node 2 does not take part: %v", err)
	}
	m.start(1)
	if !m.nodes[1].Admitted() {
		t.Error("node 1 has to meet all again after a restart")
	}
}

// Two nodes have lost their disks. Together they are a majority, but the third has the acknowledged data.
func TestNodesWithLostDisksDoNotStartANewCluster(t *testing.T) {
	m := newMeeting(t, 1, 2, 3)
	if err := errors.Join(m.meet(1, 2), m.meet(2, 3), m.meet(3, 1)); err != nil {
		t.Fatal(err)
	}
	for _, id := range []topology.NodeID{1, 2} {
		m.stores[id] = newStore()
		m.start(id)
	}
	if err := m.meet(1, 2); err != nil || m.nodes[1].Admitted() || m.nodes[2].Admitted() {
		t.Errorf("two empty nodes take part: %v", err)
	}
	m.wantRefused(m.greet(1, 3), "node 1 is known with a different data id")
	m.wantRefused(m.greet(3, 1), "node 3 knows it with a different data id")
	m.wantStopped(1, ErrDataLost)
	if m.nodes[1].Admitted() || m.failed[3] != nil {
		t.Errorf("admitted %t; node 3 stops with %v", m.nodes[1].Admitted(), m.failed[3])
	}
}

// A new node's handshakes with its peers may span several incarnations.
func TestNewNodeRemembersHandshakes(t *testing.T) {
	m := newMeeting(t, 1, 2, 3)
	if got := m.nodes[2].Missing(); !slices.Equal(got, []topology.NodeID{1, 3}) {
		t.Errorf("node 2 waits for %v", got)
	}
	if err := m.meet(1, 2); err != nil {
		t.Fatal(err)
	}
	m.start(2)
	if got := m.nodes[2].Missing(); !slices.Equal(got, []topology.NodeID{3}) {
		t.Errorf("after a restart node 2 waits for %v", got)
	}
	if err := m.meet(2, 3); err != nil || !m.nodes[2].Admitted() || len(m.nodes[2].Missing()) > 0 {
		t.Errorf("node 2 takes no part, waits for %v: %v", m.nodes[2].Missing(), err)
	}
}

func TestRestartWithDelayedHelloIsNotARollback(t *testing.T) {
	m := newMeeting(t, 1, 2)
	late := m.nodes[2].Hello(1)
	if err := m.meet(1, 2); err != nil {
		t.Fatal(err)
	}
	m.start(2)
	if err := errors.Join(m.meet(1, 2), m.meet(1, 2)); err != nil {
		t.Errorf("an honest node is refused: %v", err)
	}
	m.nodes[1].Accept(2, late, func(err error) { m.wantRefused(err, "older copy") })
	if m.failed[1] != nil || m.failed[2] != nil {
		t.Errorf("stopped: %v, %v", m.failed[1], m.failed[2])
	}
}

func TestStoreThatHasLostItsIdentityIsCorrupt(t *testing.T) {
	m := newMeeting(t, 1)
	var b disk.Batch
	b.Set([]byte("log"), []byte("entry"))
	b.Delete([]byte(store.IdentityKey))
	if err := m.stores[1].Apply(&b); err != nil {
		t.Fatal(err)
	}
	_, err := Open(Config{Node: 1, Store: m.stores[1], Random: bytes.NewReader(make([]byte, 100))}, func() {})
	if !errors.Is(err, disk.ErrCorrupt) {
		t.Errorf("opened: %v", err)
	}
}

package transport

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"sqsd/node/disk"
	"sqsd/node/disk/pebbledisk"
	"sqsd/node/identity"
	"sqsd/node/peers"
	"sqsd/node/task/goroutine"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// patience is how long a test waits for an expected event before it fails.
const patience = 20 * time.Second

type received struct {
	from  topology.NodeID
	shard topology.ShardID
	body  string
}

// endpoint is one transport under test with what it received.
type endpoint struct {
	*Transport
	got    chan received
	gone   chan topology.NodeID
	log    *logBuffer
	fenced chan error
}

type logBuffer struct {
	mu    sync.Mutex
	b     bytes.Buffer
	level slog.LevelVar
	// changed gets a token at every line.
	changed chan struct{}
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case l.changed <- struct{}{}:
	default:
	}
	return l.b.Write(p)
}

// waitFor waits until the log contains a text.
func (l *logBuffer) waitFor(t *testing.T, part string) {
	t.Helper()
	l.waitForSome(t, part, 1)
}

// waitForSome waits until the log contains a text a number of times, and returns the log.
func (l *logBuffer) waitForSome(t *testing.T, part string, times int) string {
	t.Helper()
	deadline := time.After(patience)
	for {
		l.mu.Lock()
		text := l.b.String()
		l.mu.Unlock()
		if strings.Count(text, part) >= times {
			return text
		}
		select {
		case <-l.changed:
		case <-deadline:
			t.Fatalf("the log never said %q:\n%s", part, text)
		}
	}
}

func listenLocal(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// newDisk returns an empty disk in memory.
func newDisk(t *testing.T) *pebbledisk.Disk {
	t.Helper()
	d, err := pebbledisk.OpenDisk(pebbledisk.Settings{Dir: "disk", FS: vfs.NewMem(), CacheBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Close() })
	return d
}

func openTable(t *testing.T, d *pebbledisk.Disk, c peers.Config) *peers.Table {
	t.Helper()
	c.Runtime, c.Log = goroutine.Runtime{}, func(post func(func())) disk.Store { return d.Shard(post).Log }
	table, err := peers.Open(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// startEndpoint starts a new node that is admitted at once.
func startEndpoint(t *testing.T, cluster cluster.ID, self topology.NodeID, l net.Listener, hints cluster.Peers) endpoint {
	return startOn(t, newDisk(t), cluster, identity.Config{Node: self}, l, hints)
}

func startOn(t *testing.T, d *pebbledisk.Disk, cluster cluster.ID, as identity.Config, l net.Listener, hints cluster.Peers,
	options ...func(*Config)) endpoint {
	e := endpoint{
		got: make(chan received, 1000), gone: make(chan topology.NodeID, 10),
		log: &logBuffer{changed: make(chan struct{}, 1)}, fenced: make(chan error, 1),
	}
	as.Address, as.Fail = cmp.Or(as.Address, l.Addr().String()), func(err error) { e.fenced <- err }
	cfg := Config{
		Table: openTable(t, d, peers.Config{Identity: as, Cluster: cluster, Hints: hints}),
		Deliver: func(_ context.Context, from topology.NodeID, frames []Frame) {
			for _, f := range frames {
				e.got <- received{from, f.Shard, string(f.Body)}
			}
		},
		OnPeerDown: func(id topology.NodeID) { e.gone <- id },
		Logger:     slog.New(slog.NewTextHandler(e.log, &slog.HandlerOptions{Level: &e.log.level})),
	}
	for _, set := range options {
		set(&cfg)
	}
	e.Transport = New(cfg)
	e.Start(l)
	t.Cleanup(e.Close)
	return e
}

func (e endpoint) expect(t *testing.T, want received) {
	t.Helper()
	select {
	case got := <-e.got:
		if got != want {
			t.Fatalf("received %+v, want %+v", got, want)
		}
	case <-time.After(patience):
		t.Fatalf("never received %+v", want)
	}
}

func TestFramesTravelBothWaysInOrder(t *testing.T) {
	la, lb := listenLocal(t), listenLocal(t)
	a := startEndpoint(t, cluster.ID{1}, 1, la, map[topology.NodeID]string{2: lb.Addr().String()})
	b := startEndpoint(t, cluster.ID{1}, 2, lb, map[topology.NodeID]string{1: la.Addr().String()})
	for i := range 100 {
		a.Send(2, []Frame{{Shard: topology.ShardID(i), Body: fmt.Appendf(nil, "to b %d", i)}})
		b.Send(1, []Frame{{Shard: topology.ShardID(i), Body: fmt.Appendf(nil, "to a %d", i)}})
	}
	for i := range 100 {
		b.expect(t, received{1, topology.ShardID(i), fmt.Sprintf("to b %d", i)})
		a.expect(t, received{2, topology.ShardID(i), fmt.Sprintf("to a %d", i)})
	}
}

func TestLargeFramesArrive(t *testing.T) {
	la, lb := listenLocal(t), listenLocal(t)
	a := startEndpoint(t, cluster.ID{1}, 1, la, map[topology.NodeID]string{2: lb.Addr().String()})
	b := startEndpoint(t, cluster.ID{1}, 2, lb, map[topology.NodeID]string{1: la.Addr().String()})
	body := bytes.Repeat([]byte("0123456789abcdef"), maxFrameBytes/16)
	a.Send(2, []Frame{{Body: body[:1<<20]}, {Body: append(body, 'x')}, {Body: body}}) // one is a byte over the limit
	b.expect(t, received{1, 0, string(body[:1<<20])})
	b.expect(t, received{1, 0, string(body)})
	a.log.waitFor(t, "dropped a frame that exceeds the size limit")
}

func TestSenderReconnectsToARestartedPeer(t *testing.T) {
	la, lb := listenLocal(t), listenLocal(t)
	address := lb.Addr().String()
	a := startEndpoint(t, cluster.ID{1}, 1, la, map[topology.NodeID]string{2: address})
	d := newDisk(t)
	first := startOn(t, d, cluster.ID{1}, identity.Config{Node: 2}, lb, cluster.Peers{1: la.Addr().String()})
	a.Send(2, []Frame{{Body: []byte("before")}})
	first.expect(t, received{1, 0, "before"})
	first.Close()
	a.log.waitFor(t, "peer is unreachable")

	lb, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	second := startOn(t, d, cluster.ID{1}, identity.Config{Node: 2}, lb, map[topology.NodeID]string{1: la.Addr().String()})
	a.log.waitFor(t, "peer is reachable again")
	a.Send(2, []Frame{{Body: []byte("after")}})
	second.expect(t, received{1, 0, "after"})
}

func TestMovedPeerIsFoundThroughAnotherPeer(t *testing.T) {
	lb := listenLocal(t)
	b := startEndpoint(t, cluster.ID{1}, 2, lb, nil)
	toB := map[topology.NodeID]string{2: lb.Addr().String()}
	a := startEndpoint(t, cluster.ID{1}, 1, listenLocal(t), toB)
	moving := newDisk(t)
	for _, body := range []string{"here", "there"} {
		l := listenLocal(t)
		c := startOn(t, moving, cluster.ID{1}, identity.Config{Node: 3}, l, toB)
		connected := func() bool {
			s := a.sender(3)
			return s != nil && s.addresses[0] == l.Addr().String() && s.connected.Load()
		}
		for deadline := time.Now().Add(patience); !connected(); runtime.Gosched() {
			if time.Now().After(deadline) {
				t.Fatalf("node 1 looks for the others at %v, node 2 at %v", a.cfg.Table.Known(), b.cfg.Table.Known())
			}
		}
		a.Send(3, []Frame{{Body: []byte(body)}})
		c.expect(t, received{1, 0, body})
		c.Close()
	}
	a.cfg.Table.Forget(3)
	if at := a.cfg.Table.Known()[3]; at != "" {
		t.Errorf("a peer that was forgotten is looked for at %s", at)
	}
}

func TestAskNeedsNoMembership(t *testing.T) {
	l := listenLocal(t)
	e := endpoint{log: &logBuffer{changed: make(chan struct{}, 1)}}
	e.Transport = New(Config{
		Table:   openTable(t, newDisk(t), peers.Config{Identity: identity.Config{Node: 1}}),
		Logger:  slog.New(slog.NewTextHandler(e.log, nil)),
		Respond: func(_ context.Context, question []byte) []byte { return append(question, '!') },
	})
	e.Start(l)
	defer e.Close()
	answer, err := Ask(t.Context(), NewDialer(), nil, l.Addr().String(), []byte("anybody there"))
	if err != nil || string(answer) != "anybody there!" {
		t.Errorf("answered %q, %v", answer, err)
	}
}

func TestPeerDowntimeIsTracked(t *testing.T) {
	la, lb := listenLocal(t), listenLocal(t)
	a := startEndpoint(t, cluster.ID{1}, 1, la, map[topology.NodeID]string{2: lb.Addr().String()})
	b := startEndpoint(t, cluster.ID{1}, 2, lb, map[topology.NodeID]string{1: la.Addr().String()})
	a.Send(2, []Frame{{Body: []byte("hello")}})
	b.expect(t, received{1, 0, "hello"})
	if down := a.Downtime(2); down != 0 {
		t.Errorf("a peer that takes frames has been down for %v", down)
	}
	heard := time.Duration(a.sender(2).heard.Load())
	b.Close()
	a.log.waitFor(t, "peer is unreachable")
	if down := a.Downtime(2); down <= 0 || down > (goroutine.Runtime{}).Elapsed()-heard {
		t.Errorf("a peer that was heard at %v has been down for %v", heard, down)
	}
}

func TestPeerThatStartsRefusingConnectionsIsReportedDown(t *testing.T) {
	la, lb, absent := listenLocal(t), listenLocal(t), listenLocal(t)
	absent.Close() // node 3 never ran
	a := startEndpoint(t, cluster.ID{1}, 1, la, map[topology.NodeID]string{2: lb.Addr().String(), 3: absent.Addr().String()})
	b := startEndpoint(t, cluster.ID{1}, 2, lb, map[topology.NodeID]string{1: la.Addr().String()})
	a.Send(2, []Frame{{Body: []byte("hello")}})
	b.expect(t, received{1, 0, "hello"})
	b.Close()
	select {
	case id := <-a.gone:
		if id != 2 {
			t.Errorf("node %d has gone, want 2", id)
		}
	case <-time.After(patience):
		t.Fatal("nobody has gone")
	}
}

// A node whose disk was replaced returns with its old ID. Either side may dial first.
func TestNodeWithLostDataIsRejectedAndNotified(t *testing.T) {
	la, lb := listenLocal(t), listenLocal(t)
	address := lb.Addr().String()
	a := startEndpoint(t, cluster.ID{1}, 1, la, map[topology.NodeID]string{2: address})
	first := startEndpoint(t, cluster.ID{1}, 2, lb, map[topology.NodeID]string{1: la.Addr().String()})
	first.Send(1, []Frame{{Body: []byte("before")}})
	a.expect(t, received{2, 0, "before"})
	first.Close()

	lb, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	second := startEndpoint(t, cluster.ID{1}, 2, lb, map[topology.NodeID]string{1: la.Addr().String()})
	second.Send(1, []Frame{{Body: []byte("after")}})
	select {
	case err := <-second.fenced:
		if !errors.Is(err, identity.ErrDataLost) {
			t.Error(err)
		}
	case <-time.After(patience):
		t.Fatal("the node is never fenced")
	}
	a.log.waitFor(t, "node 2 is known with a different data id")
	if len(a.got) > 0 {
		t.Errorf("its frame was delivered: %+v", <-a.got)
	}
}

// The survivor cannot dial the lost node, so only the connections that it has accepted remain.
func TestConnectedPeerThatIsDeclaredLostIsRejectedAndNotified(t *testing.T) {
	la, lb, silent := listenLocal(t), listenLocal(t), listenLocal(t)
	defer silent.Close()
	survivor := startEndpoint(t, cluster.ID{1}, 1, la, nil)
	undialable := identity.Config{Node: 2, Address: silent.Addr().String()}
	lost := startOn(t, newDisk(t), cluster.ID{1}, undialable, lb, cluster.Peers{1: la.Addr().String()})
	lost.Send(1, []Frame{{Body: []byte("before")}})
	survivor.expect(t, received{2, 0, "before"})

	declared := make(chan error, 1)
	survivor.cfg.Table.DeclareLost([]topology.NodeID{2}, func(err error) { declared <- err })
	if err := <-declared; err != nil {
		t.Fatal(err)
	}

	lost.Send(1, []Frame{{Body: []byte("after")}})
	select {
	case got := <-survivor.got:
		t.Errorf("its frame was delivered: %+v", got)
	case err := <-lost.fenced:
		if !errors.Is(err, identity.ErrDeclaredLost) {
			t.Error(err)
		}
	case <-time.After(patience):
		t.Fatal("the node is never fenced")
	}
}

// A new node performs handshakes, so that bootstrap can complete, but does not participate yet.
func TestUnadmittedNodeExchangesNoFrames(t *testing.T) {
	la, lb := listenLocal(t), listenLocal(t)
	a := startEndpoint(t, cluster.ID{1}, 1, la, map[topology.NodeID]string{2: lb.Addr().String()})
	outside := identity.Config{Node: 2, Peers: []topology.NodeID{1, 2, 3}} // node 3 never connects
	first := startOn(t, newDisk(t), cluster.ID{1}, outside, lb, map[topology.NodeID]string{1: la.Addr().String()})
	first.Send(1, []Frame{{Body: []byte("not sent")}})
	a.Send(2, []Frame{{Body: []byte("not taken")}, {Body: bytes.Repeat([]byte("x"), 1<<20)}})
	first.Close()
	if len(a.got) > 0 || len(first.got) > 0 {
		t.Error("a frame was delivered")
	}
}

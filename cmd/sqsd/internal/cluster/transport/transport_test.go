package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sqsd/node"
	"sqsd/node/cluster"
	"sqsd/node/identity"
)

// patience bounds waits for what must happen; a test fails when it runs out.
const patience = 20 * time.Second

type received struct {
	from  node.NodeID
	shard node.ShardID
	body  string
}

// endpoint is one transport under test with what it received.
type endpoint struct {
	*Transport
	got       chan received
	gone      chan node.NodeID
	log       *logBuffer
	forgotten chan error
}

type logBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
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

// waitFor waits until the log says something.
func (l *logBuffer) waitFor(t *testing.T, part string) {
	t.Helper()
	l.waitForSome(t, part, 1)
}

// waitForSome waits until the log says something some times, and returns it.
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

// incarnationOf is a node's incarnation in these tests, unless it has lost its data.
func incarnationOf(id node.NodeID) identity.Incarnation {
	return identity.Incarnation{Data: identity.DataID{byte(id)}, Number: 1}
}

// memory is an identity that keeps nothing on a disk.
type memory struct {
	mu          sync.Mutex
	incarnation identity.Incarnation
	starts      uint64
	met         map[node.NodeID]identity.Incarnation
	places      map[node.NodeID]identity.NodeAddress
	outside     bool // not admitted yet
	forgotten   chan<- error
}

func (m *memory) Hello(id node.NodeID) identity.Hello {
	m.mu.Lock()
	defer m.mu.Unlock()
	return identity.Hello{Self: m.incarnation, Peer: m.met[id], Addresses: m.known()}
}

func (m *memory) known() (all identity.AddressBook) {
	for _, id := range slices.Sorted(maps.Keys(m.places)) {
		all = append(all, m.places[id])
	}
	return all
}

func (m *memory) Addresses() identity.AddressBook {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.known()
}

func (m *memory) Forget(id node.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.places, id)
}

func (m *memory) Admitted() bool { return !m.outside }

var errOtherLife = errors.New("known otherwise")

func (m *memory) Verify(id node.NodeID, g identity.Hello) (self bool, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	err = m.verify(id, g)
	return err == identity.ErrDataLost, err
}

func (*memory) VerifyReplacement(node.NodeID, identity.Hello) error { return nil }

func (m *memory) VerifyForeign(id node.NodeID, g identity.Hello) (self bool, err error) {
	if !m.outside {
		return false, nil
	}
	return m.Verify(id, g)
}

func (m *memory) Accept(id node.NodeID, g identity.Hello) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.verify(id, g); err != nil {
		return err
	}
	m.met[id] = g.Self
	for _, p := range g.Addresses {
		if p.Incarnation > m.places[p.Node].Incarnation {
			m.places[p.Node] = p
		}
	}
	return nil
}

func (m *memory) verify(id node.NodeID, g identity.Hello) error {
	if g.Peer != (identity.Incarnation{}) && g.Peer != m.incarnation {
		select {
		case m.forgotten <- identity.ErrDataLost:
		default:
		}
		return identity.ErrDataLost
	}
	if known, ok := m.met[id]; ok && known != g.Self {
		return errOtherLife
	}
	return nil
}

func startEndpoint(
	t *testing.T, cluster cluster.ID, self node.NodeID, l net.Listener, peers map[node.NodeID]string,
) endpoint {
	return startAs(t, cluster, self, &memory{incarnation: incarnationOf(self)}, l, peers)
}

func startAs(
	t *testing.T, cluster cluster.ID, self node.NodeID, as *memory, l net.Listener, peers map[node.NodeID]string,
) endpoint {
	e := endpoint{
		got: make(chan received, 1000), gone: make(chan node.NodeID, 10),
		log: &logBuffer{changed: make(chan struct{}, 1)}, forgotten: make(chan error, 1),
	}
	as.met, as.forgotten = map[node.NodeID]identity.Incarnation{}, e.forgotten
	as.starts++
	as.places = map[node.NodeID]identity.NodeAddress{self: {Node: self, Address: l.Addr().String(), Incarnation: as.starts}}
	e.Transport = New(Config{
		Cluster: cluster, Self: self, Address: l.Addr().String(), Hints: peers, Identity: as,
		Deliver: func(from node.NodeID, frames []Frame) {
			for _, f := range frames {
				e.got <- received{from, f.Shard, string(f.Body)}
			}
		},
		OnPeerDown: func(id node.NodeID) { e.gone <- id },
		Logger:     slog.New(slog.NewTextHandler(e.log, nil)),
	})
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
	a := startEndpoint(t, cluster.ID{1}, 1, la, map[node.NodeID]string{2: lb.Addr().String()})
	b := startEndpoint(t, cluster.ID{1}, 2, lb, map[node.NodeID]string{1: la.Addr().String()})
	for i := range 100 {
		a.Send(2, []Frame{{node.ShardID(i), fmt.Appendf(nil, "to b %d", i)}})
		b.Send(1, []Frame{{node.ShardID(i), fmt.Appendf(nil, "to a %d", i)}})
	}
	for i := range 100 {
		b.expect(t, received{1, node.ShardID(i), fmt.Sprintf("to b %d", i)})
		a.expect(t, received{2, node.ShardID(i), fmt.Sprintf("to a %d", i)})
	}
}

func TestLargeFramesArrive(t *testing.T) {
	la, lb := listenLocal(t), listenLocal(t)
	a := startEndpoint(t, cluster.ID{1}, 1, la, map[node.NodeID]string{2: lb.Addr().String()})
	b := startEndpoint(t, cluster.ID{1}, 2, lb, map[node.NodeID]string{1: la.Addr().String()})
	body := bytes.Repeat([]byte("0123456789abcdef"), maxFrameBytes/16)
	a.Send(2, []Frame{{0, []byte("before")}, {0, append(body, 'x')}, {0, body}}) // one is a byte over the limit
	b.expect(t, received{1, 0, "before"})
	b.expect(t, received{1, 0, string(body)})
	a.log.waitFor(t, "dropped a frame that exceeds the size limit")
}

func TestASenderReconnectsToARestartedPeer(t *testing.T) {
	la, lb := listenLocal(t), listenLocal(t)
	address := lb.Addr().String()
	a := startEndpoint(t, cluster.ID{1}, 1, la, map[node.NodeID]string{2: address})
	first := startEndpoint(t, cluster.ID{1}, 2, lb, map[node.NodeID]string{1: la.Addr().String()})
	a.Send(2, []Frame{{0, []byte("before")}})
	first.expect(t, received{1, 0, "before"})
	first.Close()
	a.log.waitFor(t, "peer is unreachable")

	lb, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	second := startEndpoint(t, cluster.ID{1}, 2, lb, map[node.NodeID]string{1: la.Addr().String()})
	a.log.waitFor(t, "peer is reachable again")
	a.Send(2, []Frame{{0, []byte("after")}})
	second.expect(t, received{1, 0, "after"})
}

func TestAPeerIsFoundThroughAnotherOneWhereverItMoves(t *testing.T) {
	lb := listenLocal(t)
	b := startEndpoint(t, cluster.ID{1}, 2, lb, nil)
	toB := map[node.NodeID]string{2: lb.Addr().String()}
	a := startEndpoint(t, cluster.ID{1}, 1, listenLocal(t), toB)
	moving := &memory{incarnation: incarnationOf(3)}
	for _, body := range []string{"here", "there"} {
		l := listenLocal(t)
		c := startAs(t, cluster.ID{1}, 3, moving, l, toB)
		for deadline := time.Now().Add(patience); a.Peers()[3] != l.Addr().String(); {
			if time.Now().After(deadline) {
				t.Fatalf("node 1 looks for the others at %v, node 2 at %v", a.Peers(), b.Peers())
			}
		}
		a.Send(3, []Frame{{0, []byte(body)}})
		c.expect(t, received{1, 0, body})
		c.Close()
	}
	a.Forget(3)
	if at := a.Peers()[3]; at != "" {
		t.Errorf("a peer that was forgotten is looked for at %s", at)
	}
}

func TestAQuestionNeedsNoPeer(t *testing.T) {
	l := listenLocal(t)
	e := endpoint{log: &logBuffer{changed: make(chan struct{}, 1)}}
	e.Transport = New(Config{
		Self: 1, Identity: &memory{}, Logger: slog.New(slog.NewTextHandler(e.log, nil)),
		Respond: func(_ context.Context, question []byte) []byte { return append(question, '!') },
	})
	e.Start(l)
	defer e.Close()
	if answer, err := Ask(t.Context(), nil, l.Addr().String(), []byte("anybody there")); err != nil || string(answer) != "anybody there!" {
		t.Errorf("answered %q, %v", answer, err)
	}
}

func TestItIsKnownSinceWhenAPeerIsAway(t *testing.T) {
	la, lb := listenLocal(t), listenLocal(t)
	a := startEndpoint(t, cluster.ID{1}, 1, la, map[node.NodeID]string{2: lb.Addr().String()})
	b := startEndpoint(t, cluster.ID{1}, 2, lb, map[node.NodeID]string{1: la.Addr().String()})
	a.Send(2, []Frame{{0, []byte("hello")}})
	b.expect(t, received{1, 0, "hello"})
	if since := a.UnreachableSince(2); !since.IsZero() {
		t.Errorf("a peer that takes frames is away since %v", since)
	}
	heard := time.UnixMilli(a.sender(2).heard.Load())
	b.Close()
	a.log.waitFor(t, "peer is unreachable")
	if since := a.UnreachableSince(2); since.Before(heard) || since.After(time.Now()) {
		t.Errorf("a peer that was heard at %v is away since %v", heard, since)
	}
}

func TestAPeerThatRefusesConnectionsAfterItTookThemHasGone(t *testing.T) {
	la, lb, absent := listenLocal(t), listenLocal(t), listenLocal(t)
	absent.Close() // node 3 was never there
	a := startEndpoint(t, cluster.ID{1}, 1, la, map[node.NodeID]string{2: lb.Addr().String(), 3: absent.Addr().String()})
	b := startEndpoint(t, cluster.ID{1}, 2, lb, map[node.NodeID]string{1: la.Addr().String()})
	a.Send(2, []Frame{{0, []byte("hello")}})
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

// A node whose disk was replaced comes back under its number, whoever dials first.
func TestANodeThatHasLostItsDataIsRefusedAndTold(t *testing.T) {
	la, lb := listenLocal(t), listenLocal(t)
	address := lb.Addr().String()
	a := startEndpoint(t, cluster.ID{1}, 1, la, map[node.NodeID]string{2: address})
	first := startEndpoint(t, cluster.ID{1}, 2, lb, map[node.NodeID]string{1: la.Addr().String()})
	first.Send(1, []Frame{{0, []byte("before")}})
	a.expect(t, received{2, 0, "before"})
	first.Close()

	lb, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	second := startAs(t, cluster.ID{1}, 2, &memory{incarnation: incarnationOf(99)}, lb, map[node.NodeID]string{1: la.Addr().String()})
	second.Send(1, []Frame{{0, []byte("after")}})
	select {
	case err := <-second.forgotten:
		if !errors.Is(err, identity.ErrDataLost) {
			t.Error(err)
		}
	case <-time.After(patience):
		t.Fatal("the node is never told that it was forgotten")
	}
	a.log.waitFor(t, errOtherLife.Error())
	if len(a.got) > 0 {
		t.Errorf("its frame was delivered: %+v", <-a.got)
	}
}

// A new node shakes hands, so that all meet, but takes no part.
func TestANodeThatIsNotAdmittedSendsAndTakesNoFrames(t *testing.T) {
	la, lb := listenLocal(t), listenLocal(t)
	a := startEndpoint(t, cluster.ID{1}, 1, la, map[node.NodeID]string{2: lb.Addr().String()})
	outside := &memory{incarnation: incarnationOf(2), outside: true}
	first := startAs(t, cluster.ID{1}, 2, outside, lb, map[node.NodeID]string{1: la.Addr().String()})
	first.Send(1, []Frame{{0, []byte("not sent")}})
	a.Send(2, []Frame{{0, []byte("not taken")}, {0, bytes.Repeat([]byte("x"), 1<<20)}})
	first.Close()
	if len(a.got) > 0 || len(first.got) > 0 {
		t.Error("a frame was delivered")
	}
}

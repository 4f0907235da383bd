package transport

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"

	"sqsd/cmd/sqsd/internal/api/limit"
	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/cluster"
	"sqsd/node"
	"sqsd/node/identity"
)

// Config is what a transport is told.
type Config struct {
	Cluster cluster.ID
	Self    node.NodeID
	Address string // at which the peers reach this node
	// Certificate is what nodes show each other; nil if the network between them is private.
	Certificate *certs.Pair
	// Hints are where peers may be that are not where they were, or have not been met yet.
	Hints cluster.Peers
	// Identity tells this node's data and its peers' from data that they had before, and knows where the peers are.
	Identity Identity
	// Deliver takes frames that came from a peer. Their bodies are its own, the slice is not. It is called from many
	// goroutines and must not wait.
	Deliver func(from node.NodeID, frames []Frame)
	// Answer answers a question of somebody who need not be a peer, see Ask.
	Answer func(ctx context.Context, question []byte) (answer []byte)
	// HTTP answers what peers ask by [Transport.Request].
	HTTP http.Handler
	// Gone is told of a peer that refuses connections after one with it has broken: its process has ended, it seems. It must not
	// wait.
	Gone   func(node.NodeID)
	Logger *slog.Logger
}

// Identity is what a node knows of its own data and of its peers', see [identity.Identity]. Its methods are called from many
// goroutines.
type Identity interface {
	// Greet is what to tell a peer when a connection is opened.
	Greet(node.NodeID) identity.Greeting
	// Judge says why a peer with this greeting is to be refused; self that this node is, and must not answer.
	Judge(node.NodeID, identity.Greeting) (self bool, err error)
	// JudgeStranger does the same for a peer that names another cluster, as far as that proves anything.
	JudgeStranger(node.NodeID, identity.Greeting) (self bool, err error)
	// JudgeSuccessor says why this node must stop, when it has found a node of its cluster at the address of another one.
	JudgeSuccessor(node.NodeID, identity.Greeting) error
	// Meet judges as well, for a peer that has judged this node. What there is to note is durable when it returns.
	Meet(node.NodeID, identity.Greeting) error
	// Admitted says that frames may pass between this node and its peers; once true it stays so.
	Admitted() bool
	// Addresses are where nodes are, as far as this node knows.
	Addresses() identity.AddressBook
	// Forget drops the place of a node until it is told again.
	Forget(node.NodeID)
}

// Transport sends frames to peers and receives theirs.
type Transport struct {
	cfg     Config
	logger  *slog.Logger
	running sync.WaitGroup
	ctx     context.Context // ends with the transport
	cancel  context.CancelFunc
	expired *limit.Notice // connections from those whose certificate has
	client  http.Client   // of the peers
	http    http.Server   // for them

	mu       sync.RWMutex
	listener net.Listener // nil until Start
	senders  map[node.NodeID]*sender
	gone     map[node.NodeID]bool // whose hints do not count any more
}

// New makes a transport that does nothing yet, but takes frames to send.
func New(cfg Config) *Transport {
	t := &Transport{cfg: cfg, logger: cfg.Logger, senders: map[node.NodeID]*sender{}, gone: map[node.NodeID]bool{},
		expired: limit.NewNotice(cfg.Logger, "rejected a peer connection")}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.client.Transport = &http.Transport{DialContext: t.dialHTTP, IdleConnTimeout: httpIdle, DisableCompression: true}
	t.http = http.Server{
		Handler: cfg.HTTP, IdleTimeout: 2 * httpIdle, ErrorLog: slog.NewLogLogger(cfg.Logger.Handler(), slog.LevelDebug),
		BaseContext: func(net.Listener) context.Context { return t.ctx },
	}
	t.follow()
	return t
}

// Start dials the peers and takes connections from the listener, which it closes at the end.
func (t *Transport) Start(listener net.Listener) {
	t.mu.Lock()
	t.listener = listener
	t.mu.Unlock()
	t.running.Go(func() { t.accept(t.ctx, t.cfg.Certificate.Listen(listener)) })
	t.follow()
}

// Send queues frames for a peer, which may lose them. Their bodies are the transport's from now on. A node that is not
// admitted sends none.
func (t *Transport) Send(to node.NodeID, frames []Frame) {
	if !t.cfg.Identity.Admitted() {
		return
	}
	s := t.sender(to)
	if s == nil {
		t.logger.Debug("dropped frames for a node that has no known address", "peer", to)
		return
	}
	for i, f := range frames {
		if len(f.Body) > MaxFrameBytes {
			t.logger.Error("dropped a frame that exceeds the size limit", "bytes", len(f.Body), "limit", MaxFrameBytes, "peer", to)
			s.outbox.put(frames[:i]...)
			t.Send(to, frames[i+1:])
			return
		}
	}
	s.outbox.put(frames...)
}

// meet notes who a peer is and what it knows of others.
func (t *Transport) meet(h hello) error {
	err := t.cfg.Identity.Meet(h.from, h.greeting)
	if err == nil {
		t.follow()
	}
	return err
}

// hello is what this node opens a connection to a peer with.
func (t *Transport) hello(to node.NodeID) hello {
	return hello{t.cfg.Cluster, t.cfg.Self, to, t.cfg.Identity.Greet(to)}
}

// check says why a peer that sent h is not the node that is expected; self that this node must stop, and must not answer.
func (t *Transport) check(h hello, from node.NodeID) (self bool, err error) {
	err = h.check(t.cfg.Cluster, from, t.cfg.Self)
	if h.from != from && h.cluster == t.cfg.Cluster {
		if lost := t.cfg.Identity.JudgeSuccessor(h.from, h.greeting); lost != nil {
			return true, lost
		}
	}
	if !errors.Is(err, errOtherCluster) {
		return false, err
	}
	if self, lost := t.cfg.Identity.JudgeStranger(h.from, h.greeting); lost != nil {
		return self, lost
	}
	switch selfNew := t.cfg.Identity.Greet(from).New; {
	case selfNew && h.greeting.New:
		err = fmt.Errorf("%w: all bootstrap members need the same --peers and --shards", err)
	case selfNew:
		err = fmt.Errorf("%w, which is already running: to add this node to it, start this node on an empty data directory with --join "+
			"and the address of node %d", err, h.from)
	}
	return false, err
}

// level is that of the log for a handshake that failed. That this node has to stop is told when it does.
func level(err error) slog.Level {
	if identity.IsRefusal(err) {
		return slog.LevelDebug
	}
	return slog.LevelWarn
}

// isExpired says whether a peer is refused because its certificate has expired.
func isExpired(err error) bool {
	_, is := errors.AsType[*certs.Expired](err)
	return is
}

// Stats are counters of the transport.
type Stats struct {
	QueuedBytes int    // in frames that wait for peers
	Dropped     uint64 // frames dropped because a peer was slow or away, since the start
}

// Stats reports the counters.
func (t *Transport) Stats() Stats {
	t.mu.RLock()
	defer t.mu.RUnlock()
	var sum Stats
	for _, s := range t.senders {
		bytes, dropped := s.outbox.stats()
		sum.QueuedBytes += bytes
		sum.Dropped += dropped
	}
	return sum
}

// Close ends all connections.
func (t *Transport) Close() {
	t.mu.Lock()
	t.cancel() // nothing more is begun
	if t.listener != nil {
		t.listener.Close()
	}
	t.mu.Unlock()
	t.client.CloseIdleConnections()
	t.running.Wait()
}

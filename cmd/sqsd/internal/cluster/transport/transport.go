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
	"sqsd/node"
	"sqsd/node/cluster"
	"sqsd/node/identity"
)

// Config configures a transport. Certificate and Hints are optional.
type Config struct {
	Cluster cluster.ID
	Self    node.NodeID
	Address string // at which the peers reach this node
	// Certificate enables mutual TLS. If it is nil, the peer network must be private.
	Certificate *certs.Pair
	// Hints are additional addresses to try, for peers that have moved or have not connected yet.
	Hints cluster.Peers
	// Identity detects lost or rolled-back data, on this node and on peers, and stores the peers' addresses.
	Identity Identity
	// Deliver receives frames from a peer. It may keep their bodies but not the slice. It is called concurrently and must not block.
	Deliver func(from node.NodeID, frames []Frame)
	// Respond handles a request sent with [Ask]. The sender need not be a member.
	Respond func(ctx context.Context, question []byte) (answer []byte)
	// HTTP handles requests sent with [Transport.Request].
	HTTP http.Handler
	// OnPeerDown is called when a peer refuses connections after its connection broke, which suggests that its process has exited. It must not
	// block.
	OnPeerDown func(node.NodeID)
	Logger     *slog.Logger
}

// Identity is a node's record of its own and its peers' data incarnations. Its methods are called concurrently.
type Identity interface {
	// Hello returns what to send to a peer in the handshake.
	Hello(node.NodeID) identity.Hello
	// Verify returns an error if a peer must be rejected. self means that this node's own data is at fault, and that it must not respond.
	Verify(node.NodeID, identity.Hello) (self bool, err error)
	// VerifyForeign does the same for a peer that names another cluster, as far as its handshake proves anything.
	VerifyForeign(node.NodeID, identity.Hello) (self bool, err error)
	// VerifyReplacement returns an error if this node must stop, after it found a different member at a peer's address.
	VerifyReplacement(node.NodeID, identity.Hello) error
	// Accept verifies a peer that has verified this node, and records it durably before it returns.
	Accept(node.NodeID, identity.Hello) error
	// Admitted reports whether this node may exchange frames with peers. Once true, it stays true.
	Admitted() bool
	// Addresses returns the known addresses of nodes.
	Addresses() identity.AddressBook
	// Forget deletes a node's address until it is learned again.
	Forget(node.NodeID)
}

// Transport sends frames to peers and receives theirs.
type Transport struct {
	cfg     Config
	logger  *slog.Logger
	running sync.WaitGroup
	ctx     context.Context // ends with the transport
	cancel  context.CancelFunc
	expired *limit.LoggedCounter // connections from those whose certificate has
	client  http.Client          // of the peers
	http    http.Server          // for them

	mu       sync.RWMutex
	listener net.Listener // nil until Start
	senders  map[node.NodeID]*sender
	gone     map[node.NodeID]bool // whose hints do not count any more
}

// New returns a transport that queues frames but does not connect until Start.
func New(cfg Config) *Transport {
	t := &Transport{cfg: cfg, logger: cfg.Logger, senders: map[node.NodeID]*sender{}, gone: map[node.NodeID]bool{},
		expired: limit.NewLoggedCounter(cfg.Logger, "rejected a peer connection")}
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
		if len(f.Body) > maxFrameBytes {
			t.logger.Error("dropped a frame that exceeds the size limit", "bytes", len(f.Body), "limit", maxFrameBytes, "peer", to)
			s.outbox.put(frames[:i]...)
			t.Send(to, frames[i+1:])
			return
		}
	}
	s.outbox.put(frames...)
}

// meet notes who a peer is and what it knows of others.
func (t *Transport) meet(h hello) error {
	err := t.cfg.Identity.Accept(h.from, h.greeting)
	if err == nil {
		t.follow()
	}
	return err
}

// hello is what this node opens a connection to a peer with.
func (t *Transport) hello(to node.NodeID) hello {
	return hello{t.cfg.Cluster, t.cfg.Self, to, t.cfg.Identity.Hello(to)}
}

// check says why a peer that sent h is not the node that is expected; self that this node must stop, and must not answer.
func (t *Transport) check(h hello, from node.NodeID) (self bool, err error) {
	err = h.check(t.cfg.Cluster, from, t.cfg.Self)
	if h.from != from && h.cluster == t.cfg.Cluster {
		if lost := t.cfg.Identity.VerifyReplacement(h.from, h.greeting); lost != nil {
			return true, lost
		}
	}
	if !errors.Is(err, errOtherCluster) {
		return false, err
	}
	if self, lost := t.cfg.Identity.VerifyForeign(h.from, h.greeting); lost != nil {
		return self, lost
	}
	switch selfNew := t.cfg.Identity.Hello(from).New; {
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
	if identity.IsFenced(err) {
		return slog.LevelDebug
	}
	return slog.LevelWarn
}

// isExpired says whether a peer is refused because its certificate has expired.
func isExpired(err error) bool {
	_, is := errors.AsType[*certs.ExpiredError](err)
	return is
}

// Stats holds the transport's counters.
type Stats struct {
	QueuedBytes int    // in frames that wait for peers
	Dropped     uint64 // frames dropped because a peer was slow or unreachable, since the start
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

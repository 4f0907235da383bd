package transport

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"net"
	"net/http"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/dial"
	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/node/identity"
	"sqsd/node/peers"
	"sqsd/node/peers/link"
	"sqsd/node/topology"
	"sqsd/node/topology/cluster"
)

// Config configures a transport. Certificate, Dialer, Routes, Budget and MaxRequests are optional.
type Config struct {
	// Table decides which peers to accept and where to dial them.
	Table *peers.Table
	// Certificate enables mutual TLS. If it is nil, the peer network must be private.
	Certificate *certs.Pair
	Dialer      *dial.Dialer
	// Routes are those of the previous run. They are tried if a peer's name does not lead to it.
	Routes Routes
	// Budget is the node's memory budget in bytes, from which the outboxes' sizes derive.
	Budget int
	// MaxRequests limits the concurrent calls of [Transport.Ask] and [Transport.Request], each of which needs a connection. Others wait.
	MaxRequests int
	// Deliver receives frames from a peer. It may keep their bodies but not the slice. It is called concurrently. It may block
	// until ctx ends, which slows that lane of the peer.
	Deliver func(ctx context.Context, from topology.NodeID, frames []Frame)
	// Respond handles a request sent with [Ask]. The sender need not be a member.
	Respond func(ctx context.Context, question []byte) (answer []byte)
	// HTTP handles requests sent with [Transport.Request].
	HTTP http.Handler
	// OnPeerDown is called when a peer refuses connections after its connection broke, which suggests that its process has exited. It must not
	// block.
	OnPeerDown func(topology.NodeID)
	Logger     *slog.Logger
}

// Transport sends frames to peers and receives theirs.
type Transport struct {
	cfg      Config
	logger   *slog.Logger
	running  sync.WaitGroup
	ctx      context.Context // ends with the transport
	cancel   context.CancelFunc
	rejected *limit.LoggedCounter // incoming connections, other than probes
	requests *semaphore.Weighted  // see Config.MaxRequests
	client   http.Client          // for requests to peers
	http     http.Server          // for requests from peers

	mu        sync.RWMutex
	listener  net.Listener // nil until Start
	cluster   cluster.ID   // as of the latest call of follow
	senders   map[topology.NodeID]*sender
	forgotten Stats                             // of former peers, so that the counters never decrease
	failedAt  map[topology.NodeID]time.Duration // see noteFailure
}

// New returns a transport that queues frames but does not connect until Start.
func New(cfg Config) *Transport {
	cfg.Dialer = cmp.Or(cfg.Dialer, NewDialer())
	t := &Transport{cfg: cfg, logger: cfg.Logger, senders: map[topology.NodeID]*sender{}, failedAt: map[topology.NodeID]time.Duration{},
		rejected: limit.NewLoggedCounter(cfg.Logger, "rejected a peer connection"),
		requests: semaphore.NewWeighted(int64(cmp.Or(cfg.MaxRequests, math.MaxInt)))}
	t.ctx, t.cancel = context.WithCancel(context.Background())

	t.client.Transport = &http.Transport{DialContext: t.dialHTTP, IdleConnTimeout: httpIdle, DisableCompression: true}
	t.http = http.Server{
		Handler: cfg.HTTP, ReadHeaderTimeout: 2 * httpIdle, IdleTimeout: 2 * httpIdle, ErrorLog: limit.ErrorLog(cfg.Logger),
		BaseContext: func(net.Listener) context.Context { return t.ctx },
	}

	cfg.Table.OnChange(t.follow)
	t.follow()
	return t
}

// Start dials the peers and takes connections from the listener, which it closes at the end. As with a [limit.Listener], Accept
// must fail only once that is closed.
func (t *Transport) Start(listener net.Listener) {
	t.mu.Lock()
	t.listener = listener
	t.mu.Unlock()
	t.running.Go(func() { t.accept(t.ctx, t.cfg.Certificate.Listen(listener)) })
	t.follow()
}

// Send queues frames for unreliable delivery to a peer, and takes ownership of their bodies. A node that is not admitted sends none.
func (t *Transport) Send(to topology.NodeID, frames []Frame) {
	if !t.cfg.Table.Admitted() {
		return
	}
	s := t.sender(to)
	if s == nil {
		t.logger.Debug("dropped frames for a node that has no known address", "peer", to)
		return
	}

	for i, f := range frames {
		if f.Len() > maxFrameBytes {
			t.logger.Error("dropped a frame that exceeds the size limit", "bytes", f.Len(), "limit", maxFrameBytes, "peer", to)
			s.outbox.put(frames[:i]...)
			t.Send(to, frames[i+1:])
			return
		}
	}
	s.outbox.put(frames...)
}

// record waits until the table has accepted a peer durably, or has rejected it.
func (t *Transport) record(h peers.Hello) error {
	done := make(chan error, 1)
	t.cfg.Table.Accept(h, func(err error) { done <- err })
	return <-done
}

// level returns the log level for a failed handshake. An error that stops this node is reported when it stops.
func level(err error) slog.Level {
	if identity.IsFenced(err) || errors.Is(err, peers.ErrBootstrapping) {
		return slog.LevelDebug
	}
	return slog.LevelWarn
}

// isExpired reports whether a peer was rejected because its certificate has expired.
func isExpired(err error) bool {
	_, is := errors.AsType[*certs.ExpiredError](err)
	return is
}

// Stats holds the transport's counters.
type Stats = link.Stats

// Stats reports the counters.
func (t *Transport) Stats() Stats {
	t.mu.RLock()
	defer t.mu.RUnlock()
	sum := t.forgotten
	for _, s := range t.senders {
		sum.Add(s.outbox.stats())
	}
	return sum
}

// Close ends all connections.
func (t *Transport) Close() {
	t.mu.Lock()
	t.cancel() // prevents new work
	if t.listener != nil {
		t.listener.Close()
	}
	t.mu.Unlock()

	t.client.CloseIdleConnections()
	t.running.Wait()
}

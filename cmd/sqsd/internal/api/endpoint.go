package api

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsd/cmd/sqsd/internal/api/fastpath"
	"sqsd/cmd/sqsd/internal/api/limit"
	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/wire"
)

// Time limits of the HTTP server. A request's body is at most a few megabytes, which a slow client gets half a minute
// for. The answer may take a long poll's 20 s and the replica's timeout on top, and then half a minute to be sent.
const (
	readHeaderTimeout = 10 * time.Second
	readTimeout       = 40 * time.Second
	writeTimeout      = 100 * time.Second
	idleTimeout       = 3 * time.Minute
	maxHeaderBytes    = 64 << 10
	// shutdownTimeout is how long requests under way have to end. It is longer than the replicas' call timeout.
	shutdownTimeout = 10 * time.Second
	// strangersBytes is for what new clients send before they are known, all together. Those that were known before have as much.
	strangersBytes = 64 << 20
)

// Config is what an endpoint is told.
type Config struct {
	SQS            wire.Config
	Audit          func(*http.Request, *wire.Observed) // is told of calls that belong in an audit log
	TrustForwarded bool                                // believe what a proxy says of its client's request
	Trusts         func(*http.Request) bool            // whether its sender may look into queues without a signature
	WebOrigins     []string                            // of pages that may call though nobody signs, as browsers name them
	MaxConnections int
	Certificate    *certs.Pair // nil for plain HTTP
	Metrics        prometheus.Registerer
	Logger         *slog.Logger
	// Control answers what is below ControlPath, in servers for tests. Others have neither.
	ControlPath string
	Control     http.Handler
}

// Endpoint answers clients.
type Endpoint struct {
	cfg     Config
	metrics *metrics
	http    http.Server
	lean    atomic.Pointer[fastpath.Listener] // answers plain requests; nil if there is TLS
	leaving atomic.Bool                       // answers end their connections
}

// New makes an endpoint that does nothing yet, but counts.
func New(cfg Config) *Endpoint {
	return &Endpoint{cfg: cfg, metrics: newMetrics(cfg.Metrics), http: http.Server{
		ConnContext: limit.Context,
		ConnState: func(conn net.Conn, state http.ConnState) {
			if state == http.StateIdle {
				forget(conn)
			}
		},
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(cfg.Logger.Handler(), slog.LevelDebug),
	}}
}

// Serve answers what comes to the listener, until Shutdown or a failure: SQS requests by the backend, health checks and
// scrapes by operations.
func (e *Endpoint) Serve(l net.Listener, backend wire.Backend, operations http.Handler) error {
	clients := &fair{
		requests: limit.NewShares(e.cfg.MaxConnections), backend: backend,
		refused: limit.NewNotice(e.cfg.Logger, "a request was refused: its client has as many under way as there are connections left"),
	}
	observing := e.cfg.SQS
	observing.Observe = e.observe
	sqs, err := wire.NewHandler(clients, observing)
	if err != nil {
		return err
	}
	limited := limit.Listen(l, e.cfg.MaxConnections, strangersBytes, e.cfg.Logger)
	register(e.cfg.Metrics, limited, clients.refused)
	e.http.Handler = e.handler(sqs, e.look(backend), operations)
	if e.cfg.Certificate != nil {
		return e.http.Serve(e.cfg.Certificate.Listen(limited))
	}
	plain := fastpath.Listen(limited, fastpath.Config{
		Handler: e.http.Handler, Waits: mayWait, Context: limit.Context, Idle: forget, Timeout: idleTimeout, BodyTimeout: readTimeout,
	})
	e.lean.Store(plain)
	return e.http.Serve(plain)
}

// forget gives back the memory of a request when nothing of it will be read any more, also if it was refused before its body came.
func forget(conn net.Conn) { limit.Of(conn).Forget() }

// mayWait says whether a request may be a long poll. In the Query protocol only the body says so.
func mayWait(r *http.Request) bool {
	target := r.Header.Get("X-Amz-Target")
	return target == "" || strings.HasSuffix(target, ".ReceiveMessage")
}

// Shutdown takes no more requests after a farewell, and returns when those under way have ended or have had the time for it. In the
// farewell each answer tells the client that the connection ends with it. So those who keep asking over one connection do not
// ask at the very moment at which it is closed.
func (e *Endpoint) Shutdown(farewell time.Duration) {
	e.leaving.Store(true)
	time.Sleep(farewell)
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	err := e.http.Shutdown(ctx)
	if plain := e.lean.Load(); plain != nil {
		err = errors.Join(err, plain.Shutdown(ctx))
	}
	if err != nil {
		e.cfg.Logger.Warn("some requests did not end in time", "error", err)
	}
}

// handler tells SQS requests from looks into queues, health checks and scrapes.
func (e *Endpoint) handler(sqs, look, operations http.Handler) http.Handler {
	if e.cfg.Control != nil {
		sqs = e.control(sqs)
	}
	sqs = e.pages(sqs)
	if e.cfg.TrustForwarded {
		sqs = trustForwarded(sqs)
	}
	// SQS requests are not routed by a mux, which would clean their paths.
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer e.cutOnPanic(r)
		// A proxy may see another end of a request in chunks. What follows such a one is not read.
		if e.leaving.Load() || len(r.TransferEncoding) > 0 || !r.ProtoAtLeast(1, 1) {
			w.Header().Set("Connection", "close")
		}
		if strings.HasPrefix(r.URL.Path, lookPath) {
			look.ServeHTTP(w, r)
			return
		}
		if (r.Method == http.MethodGet || r.Method == http.MethodHead) && (r.URL.Path == "/metrics" || strings.HasPrefix(r.URL.Path, "/health/")) {
			operations.ServeHTTP(w, r)
			return
		}
		sqs.ServeHTTP(w, r)
	})
}

// control tells what a test asks of its server from SQS requests.
func (e *Endpoint) control(sqs http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, e.cfg.ControlPath) {
			e.cfg.Control.ServeHTTP(w, r)
			return
		}
		sqs.ServeHTTP(w, r)
	})
}

// cutOnPanic logs a panic of the front end, which touches no queue, and closes the connection.
func (e *Endpoint) cutOnPanic(r *http.Request) {
	if p := recover(); p != nil {
		e.cfg.Logger.Error("a request ended in a panic", "method", r.Method, "path", r.URL.Path, "panic", p,
			"stack", string(debug.Stack()))
		panic(http.ErrAbortHandler)
	}
}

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

	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/server/api/fastpath"
	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/cmd/sqsd/internal/server/api/pace"
	"sqsd/cmd/sqsd/internal/server/api/socket"
	"sqsd/cmd/sqsd/internal/server/api/startup"
	"sqsd/cmd/sqsd/internal/server/clients"
	"sqsd/node/admission/flow"
	"sqsd/node/host/retry"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// Time limits of the HTTP server. A request's body is at most a few megabytes, which a slow client gets half a minute
// for. The response may take replica.Config.LongestRequest, and then half a minute to be sent.
const (
	readHeaderTimeout = 10 * time.Second
	readTimeout       = 40 * time.Second
	writeTimeout      = 100 * time.Second
	idleTimeout       = 3 * time.Minute
	maxHeaderBytes    = 64 << 10
	// shutdownTimeout is how long requests in progress have to finish. It is longer than the replicas' call timeout.
	shutdownTimeout = 10 * time.Second
)

// Config configures an [Endpoint]. Flow, Audit, Trusts, Metrics and Logger are required, and MaxConnections must be positive.
type Config struct {
	SQS            httpapi.Config
	Flow           *flow.Controller
	Audit          func(*http.Request, *httpapi.Observed) // receives the requests that belong in the audit log
	TrustForwarded bool                                   // trust the X-Forwarded-* headers
	Trusts         func(*http.Request) bool               // reports whether the client may peek without authentication
	WebOrigins     []string                               // CORS origins that are allowed while authentication is off
	MaxConnections int
	Certificate    *certs.Pair                       // nil for plain HTTP
	Gate           *startup.Gate                     // holds SQS requests and peeks until the backend is open; may be nil
	Await          func(context.Context) *wire.Error // then holds them until Reconfigure has had the current settings; may be nil
	Clients        *clients.Table                    // records requests; nil for a table that nothing reads
	CallerName     func(accessKey string) string     // names the holder of a key; may be nil without authentication
	Metrics        prometheus.Registerer
	Logger         *slog.Logger
	// In test mode, Console serves the paths below ControlPath+"console/", and Control the others below ControlPath. Otherwise all are unset.
	ControlPath      string
	Control, Console http.Handler
}

// Endpoint is the HTTP server of the SQS API.
type Endpoint struct {
	cfg      Config
	backend  wire.Backend // set by Serve
	front    atomic.Pointer[front]
	metrics  *metrics
	pace     func(wire.Resource)
	http     http.Server
	fastPath atomic.Pointer[fastpath.Listener] // nil before Serve
	leaving  atomic.Bool                       // responses close their connections
	drained  atomic.Bool                       // the drain period of a shutdown is over
	early    atomic.Int64                      // SQS requests in progress that began before then

	requests               *limit.Shares        // in progress, by client
	overShare, outOfMemory *limit.LoggedCounter // count rejected requests
}

// New registers the metrics and returns an endpoint that is not serving yet.
func New(cfg Config) *Endpoint {
	if cfg.Clients == nil {
		cfg.Clients = clients.NewTable()
	}

	e := &Endpoint{
		cfg: cfg, metrics: newMetrics(cfg.Metrics), requests: limit.NewShares(cfg.MaxConnections), pace: pace.New().Wait,
		overShare:   limit.NewLoggedCounter(cfg.Logger, "rejected a request: the client exceeds its share of concurrent requests"),
		outOfMemory: limit.NewLoggedCounter(cfg.Logger, "rejected a request: too many large requests in progress"),
	}
	e.http = http.Server{
		ConnContext:       connContext,
		ConnState:         connState,
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          limit.ErrorLog(cfg.Logger),
	}

	forwarded := NoticeForwarded
	if cfg.TrustForwarded {
		forwarded = TrustForwarded
	}
	e.Reconfigure(cfg.SQS, forwarded)
	return e
}

// maxUnread bounds the input of a connection in the kernel. The bodies of requests that wait for admission would otherwise exhaust the
// host's socket memory, and the kernel would then drop packets of all connections, including those between nodes.
const maxUnread = 128 << 10

// Serve handles connections until Shutdown or a failure. SQS requests go to backend; health checks and metrics requests go to operations.
func (e *Endpoint) Serve(l net.Listener, backend wire.Backend, operations http.Handler) error {
	e.backend = retry.New(fair{backend})
	if _, err := e.front.Load().handler(); err != nil {
		return err
	}

	socket.LimitUnread(l, maxUnread)
	limited := limit.Listen(l, e.cfg.MaxConnections, e.cfg.Logger)
	e.registerLimits(limited)

	routes := e.handler(http.HandlerFunc(e.serveSQS), e.peekHandler(backend), operations)
	e.http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		connectionOf(r.Context()).begin(r)
		routes.ServeHTTP(w, r)
	})

	fast := fastpath.Listen(e.cfg.Certificate.Listen(listener{limited, e}), &e.http, mayWait)
	e.fastPath.Store(fast)
	return e.http.Serve(fast)
}

// mayWait reports whether a request may be a long poll. In the Query protocol only the body says so.
func mayWait(r *http.Request) bool {
	target := httpapi.Field(r.Header, "X-Amz-Target")
	return target == "" || strings.HasSuffix(target, ".ReceiveMessage")
}

// Shutdown drains connections, stops accepting requests, and waits for those in progress up to a timeout. While it drains, every response
// closes its connection, so that a busy client does not send a request at the moment its connection is closed.
func (e *Endpoint) Shutdown(drain time.Duration) {
	e.leaving.Store(true)
	time.Sleep(drain)
	e.drained.Store(true)
	e.cfg.Flow.EndWaits()

	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()

	// A load balancer aborts the requests in progress once the port refuses its health checks, and their outcome would be unknown.
	for end := time.Now().Add(shutdownTimeout / 2); drain > 0 && e.early.Load() > 0 && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}

	err := e.http.Shutdown(ctx)
	if fast := e.fastPath.Load(); fast != nil {
		err = errors.Join(err, fast.Shutdown(ctx))
	}
	if err != nil {
		e.cfg.Logger.Warn("shutdown timed out with requests in progress", "error", err)
	}
}

// handler routes SQS requests, peeks, health checks and metrics requests.
func (e *Endpoint) handler(sqs, peek, operations http.Handler) http.Handler {
	if e.cfg.Control != nil {
		sqs = byPrefix(e.cfg.ControlPath, limit.Multipart(e.cfg.Control), sqs)
	}
	sqs = e.cors(sqs)
	if e.cfg.Console != nil { // it serves browsers, and has its own protection against other sites
		sqs = byPrefix(e.cfg.ControlPath+"console/", limit.Multipart(e.cfg.Console), sqs)
	}
	sqs = e.forwarded(sqs)

	// SQS requests are not routed by a mux, which would clean their paths.
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer e.abortOnPanic(r)
		// A proxy may disagree about where a chunked request ends, so nothing after one is read.
		if e.leaving.Load() || len(r.TransferEncoding) > 0 || !r.ProtoAtLeast(1, 1) {
			w.Header().Set("Connection", "close")
		}

		reads := r.Method == http.MethodGet || r.Method == http.MethodHead
		switch path := r.URL.Path; {
		case reads && path == "/health" && !r.URL.Query().Has("Action"): // ElasticMQ's health check, unless it addresses a queue of that name
			ready := r.Clone(r.Context())
			ready.URL.Path = "/health/ready"
			operations.ServeHTTP(w, ready)
		case reads && (path == "/metrics" || strings.HasPrefix(path, "/health/")):
			operations.ServeHTTP(w, r)
		case reads && seeksConsole(r):
			e.pointToConsole(w)
		case !e.cfg.Gate.AdmitOr(w, r, httpapi.Reject):
		case !e.awaitSettings(w, r):
		case strings.HasPrefix(path, peekPath):
			peek.ServeHTTP(w, r)
		case !e.isSigned() && httpapi.IsExtension(r) && !httpapi.IsBundle(r) && !e.mayInspectUnsigned(r):
			w.Header().Set("Connection", "close") // the body is unread
			httpapi.Reject(w, r, wire.Errorf(wire.AccessDenied, "Without authentication, this operation is available %s.", onlyLocally))
		case e.drained.Load():
			sqs.ServeHTTP(w, r)
		default:
			e.early.Add(1)
			defer e.early.Add(-1)
			sqs.ServeHTTP(w, r)
		}
	})
}

// seeksConsole reports whether a GET request looks for the console at the wrong port.
func seeksConsole(r *http.Request) bool {
	path := strings.TrimSuffix(r.URL.Path, "/")
	return r.URL.RawQuery == "" && (path == "/console" || (path == "" && strings.HasPrefix(r.Header.Get("Accept"), "text/html")))
}

func (e *Endpoint) pointToConsole(w http.ResponseWriter) {
	where := "the admin endpoint (--admin-listen, by default port 9320)"
	if e.cfg.Console != nil {
		where = e.cfg.ControlPath + "console/"
	}
	http.Error(w, "This is the SQS endpoint of sqsd. The console is at "+where+".", http.StatusBadRequest)
}

// byPrefix routes the paths that start with prefix to below, and all others to rest.
func byPrefix(prefix string, below, rest http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, prefix) {
			below.ServeHTTP(w, r)
			return
		}
		rest.ServeHTTP(w, r)
	})
}

// abortOnPanic logs a front-end panic, which cannot affect a queue, and closes the connection.
func (e *Endpoint) abortOnPanic(r *http.Request) {
	if p := recover(); p != nil {
		e.cfg.Logger.Error("request handler panicked", "method", r.Method, "path", r.URL.Path, "panic", p,
			"stack", string(debug.Stack()))
		panic(http.ErrAbortHandler)
	}
}

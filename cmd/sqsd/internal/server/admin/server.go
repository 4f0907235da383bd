package admin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/config/reload"
	"sqsd/cmd/sqsd/internal/logbuffer"
	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/cmd/sqsd/internal/server/api/startup"
	"sqsd/cmd/sqsd/internal/server/auth"
	"sqsd/cmd/sqsd/internal/server/auth/audit"
	"sqsd/cmd/sqsd/internal/server/auth/users"
	"sqsd/cmd/sqsd/internal/server/clients"
	"sqsd/cmd/sqsd/internal/server/datadir"
	"sqsd/cmd/sqsd/internal/server/encrypt"
	"sqsd/cmd/sqsd/internal/server/eventloop"
	"sqsd/cmd/sqsd/internal/server/transport"
	"sqsd/node/admission/flow"
	"sqsd/node/codec"
	"sqsd/node/control/membership"
	"sqsd/node/daemon"
	"sqsd/node/queue"
	"sqsd/node/topology"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// Limits of the admin endpoint. Handlers that stream extend their own deadlines.
const (
	readTimeout     = 10 * time.Second
	writeTimeout    = time.Minute
	idleTimeout     = 3 * time.Minute
	maxHeaderBytes  = 64 << 10
	maxScrapes      = 10 // concurrent; scrapes are expensive and unauthenticated
	shutdownTimeout = time.Second
)

// MetricsGrace is the [limit.Listener.Grace] of the metrics endpoint. It has few slots, so the default would admit only 32 connections
// per second, and a scrape would time out behind leaked ones. Without TLS, a request follows its connection at once, from any distance.
const MetricsGrace = 50 * time.Millisecond

// Node holds the components and settings of the local node that the admin API exposes. All pointers must be set before [Server.Open].
type Node struct {
	*daemon.Daemon
	Trust
	ID             topology.NodeID
	Format         codec.Format // the newest format that this binary supports
	MaxConnections int          // limit of the SQS endpoint
	MaxQueues      int          // limit on queues with per-queue metrics
	Replicas       int          // --replicas, or 0
	Machine        string       // --machine, or empty
	Zone           string       // --zone, or empty
	Loops          *eventloop.Loops
	Flow           *flow.Controller
	Authorizer     *auth.Authorizer
	Users          *users.Registry
	Transport      *transport.Transport
	Dir            *datadir.Dir
	Space          *datadir.Space
	DataSize       func() uint64 // bytes that the state store and the log use on disk
	Audit          *audit.Log
	Clients        *clients.Lister
	Logs           *logbuffer.Buffer
	EncryptionKeys *encrypt.Keys
	Watched        *reload.Group // the reloadable files
	Certificates   []*certs.Pair // the certificates that this node presents
	API            http.Handler  // serves the SQS and SNS APIs without authentication
	Endpoint       Endpoint      // without its region
	// QueueFileFaults describes the entries of --queues that the node has skipped.
	QueueFileFaults func() []string
	// Test is nil except in test mode, where only the fields that [Node.HandleMessages] and the console's queue pages use are set.
	Test TestMode
}

// Unsigned reports whether authentication is off.
func (n *Node) Unsigned() bool { return n.Authorizer.Unsigned() }

// ARN returns the ARN of a queue or topic.
func (n *Node) ARN(r wire.Resource) string { return n.Authorizer.Account().ARN(r) }

// MaxQueueBytes returns the default size limit of queues.
func (n *Node) MaxQueueBytes() uint64 {
	if n.Test != nil {
		return 0
	}
	return n.Settings.View().MaxQueueBytes
}

// Server serves the admin API, the health checks and the metrics of one node.
type Server struct {
	node     Node
	gate     *startup.Gate
	joinWait atomic.Pointer[JoinWait]
	started  time.Time
	registry *prometheus.Registry
	syncs    prometheus.Histogram
	corrupt  []queue.Corruption // queues affected by the repair at startup
	shared   *http.ServeMux     // routes that the SQS endpoint also serves
	all      *http.ServeMux     // all routes of the admin endpoint
	http     *http.Server

	scrape      *http.ServeMux // the route of the metrics endpoint
	metricsHTTP *http.Server

	recentSyncs recentSyncs
	dataSize    dataSize
}

// New returns a server that collects metrics and serves the liveness and readiness checks. Other requests wait for gate, which the caller
// opens after [Server.Open].
func New(health Health, gate *startup.Gate, logger *slog.Logger) *Server {
	o := &Server{
		gate:     gate,
		registry: prometheus.NewRegistry(),
		syncs:    newSyncHistogram(),
		started:  time.Now(),
		shared:   http.NewServeMux(), all: http.NewServeMux(), scrape: http.NewServeMux(),
		http: NewHTTPServer(logger),
	}

	o.metricsHTTP = newMetricsServer(logger, func(w http.ResponseWriter, r *http.Request) { o.route(o.scrape, w, r) })
	o.registerHealth(health)
	o.all.Handle("/", o.shared)
	all := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { o.route(o.all, w, r) })
	o.http.Handler = Protect(o.unlessJoining(all))

	dropped := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "sqsd_messages_set_aside",
		Help: "Unreadable messages dropped by the repair of a corrupt state store at startup. A queue with an unknown loss counts as 1.",
	}, func() float64 { return float64(o.DroppedMessages()) })
	// The default heap metrics include garbage, which hides a leak.
	liveHeap := collectors.GoRuntimeMetricsRule{Matcher: regexp.MustCompile(`^/gc/heap/live:bytes$`)}
	o.registry.MustRegister(collectors.NewGoCollector(collectors.WithGoCollectorRuntimeMetrics(liveHeap)))
	o.registry.MustRegister(o.syncs, dropped, collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return o
}

// NewHTTPServer returns a server with the time limits of the admin endpoint, and no handler.
func NewHTTPServer(logger *slog.Logger) *http.Server {
	return &http.Server{
		ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout, ConnContext: limit.Context,
		MaxHeaderBytes: maxHeaderBytes,
		ErrorLog:       limit.ErrorLog(logger),
	}
}

// newMetricsServer returns a server for a listener with [MetricsGrace].
func newMetricsServer(logger *slog.Logger, handle http.HandlerFunc) *http.Server {
	server := NewHTTPServer(logger)
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn := limit.From(r.Context())
		conn.Hold() // a scrape may outlast MetricsGrace
		defer conn.Release(true)
		handle(w, r)
	})
	return server
}

// Protect rejects what no route of the admin endpoint may see: cross-site requests, API requests, removed parameters and large
// multipart forms.
func Protect(next http.Handler) http.Handler {
	return http.NewCrossOriginProtection().Handler(rejectAPIRequests(rejectRemovedParameters(limit.Multipart(next))))
}

// removedParameters maps the names that parameters no longer have to their successors. The CLI of release 0.8.0 sends them.
var removedParameters = map[string]string{"most": "limit", "every": "sample", "within": "timeout"}

// rejectRemovedParameters keeps a route from using its default instead of the value that the client has sent.
func rejectRemovedParameters(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name := range r.URL.Query() {
			if successor := removedParameters[name]; successor != "" {
				text := fmt.Sprintf("the parameter %s was removed: use %s, or upgrade the CLI that sent it", name, successor)
				http.Error(w, text, http.StatusBadRequest)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// rejectAPIRequests tells SQS and SNS clients, in their own protocol, that they use the wrong port.
func rejectAPIRequests(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isAPI := (r.Method == http.MethodPost && r.URL.Path == "/") || r.Header.Get("X-Amz-Target") != "" || r.URL.Query().Has("Action")
		if isAPI && (!isAtSocket(r) || r.URL.Path != APIPath) {
			httpapi.Reject(w, r, wire.Errorf(wire.InvalidAddress,
				"This is the admin endpoint of sqsd. Send SQS and SNS requests to its --listen address, by default port 9324."))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// LogSynced records the latency of one log sync.
func (o *Server) LogSynced(d time.Duration) {
	o.syncs.Observe(d.Seconds())
	o.recentSyncs.add(time.Since(o.started), d)
}

// Metrics returns the registry in which other components register their metrics.
func (o *Server) Metrics() prometheus.Registerer { return o.registry }

// Open attaches the node and registers the remaining routes. It must be called once.
func (o *Server) Open(n Node) {
	o.node = n
	o.registry.MustRegister(&nodeCollector{n}, shardCollector{n.Host}, flowCollector{n.Flow})
	o.shared.Handle("GET /metrics", make(Slots, maxScrapes).limit(promhttp.HandlerFor(o.registry, promhttp.HandlerOpts{})))

	queues := prometheus.NewRegistry()
	queues.MustRegister(quotaCollector{n.Meter})
	queues.MustRegister(queueCollector{n.Host, n.MaxQueues, n.Now}, topicCollector{n.Host, n.MaxQueues})
	queues.MustRegister(n.Clients.Table) // like queue names, user names stay off the SQS endpoint
	o.scrape.Handle("GET /metrics", limitListing(promhttp.HandlerFor(prometheus.Gatherers{o.registry, queues}, promhttp.HandlerOpts{})))

	all := o.all
	n.HandleMessages(all)
	all.Handle("GET /archive", n.trusted(serveBackup(n)))
	all.Handle("POST /archive/increment", n.trusted(serveBackup(n)))
	all.Handle("POST /archive/plan", n.trusted(restore(n, true)))
	all.Handle("POST /archive/restore", n.trusted(restore(n, false)))
	all.Handle("POST /archive/stored", n.trusted(http.HandlerFunc(n.recordBackup)))

	all.Handle("GET /access", n.trusted(jsonHandler(n.explain)))
	all.Handle("GET /debug/pprof/", n.trusted(profiles()))
	all.Handle("GET /trace", n.trusted(http.HandlerFunc(o.trace)))
	all.Handle("GET /quotas", n.listing(jsonHandler(func(r *http.Request) (Quotas, error) { return n.Quotas(r.Context()) })))
	all.Handle("GET /users", n.trusted(jsonHandler(n.listUsers)))
	all.Handle("POST /users", n.trusted(jsonHandler(n.changeUsers)))
	all.Handle("GET /users/secrets", ownerOnly(jsonHandler(n.exportUsers)))
	all.Handle("GET /endpoint", ownerOnly(jsonHandler(n.describeEndpoint)))
	all.Handle("POST /api/", ownerOnly(http.StripPrefix("/api", n.API)))

	members := http.NewServeMux() // so that unknown paths under /members are also restricted
	members.Handle("GET /members", jsonHandler(func(*http.Request) (membership.ClusterStatus, error) { return n.Members.Status() }))
	members.HandleFunc("POST /members/{change}/{node}", n.changeMembers)
	all.Handle("/members", ownerOnly(members))
	all.Handle("/members/", ownerOnly(members))
	all.Handle("POST /shards", ownerOnly(http.HandlerFunc(n.wantShards)))
	all.Handle("GET /recovery", ownerOnly(jsonHandler(n.PlanRecovery)))
	all.Handle("POST /recovery", ownerOnly(http.HandlerFunc(n.recoverShards)))
	all.Handle("POST /recovery/resume", ownerOnly(http.HandlerFunc(n.resumeShards)))

	all.Handle("GET /corruption", n.listing(jsonHandler(func(*http.Request) ([]queue.Corruption, error) { return o.corrupt, nil })))
	n.HandleQueues(all, n.Gather)
	n.HandleTopics(all, n.Gather)
	all.Handle("GET /status", jsonHandler(o.statusFor))
	all.Handle("GET /safe-to-stop", jsonHandler(n.safeToStop))
	all.Handle("GET /metrics/queues", limitListing(promhttp.HandlerFor(queues, promhttp.HandlerOpts{})))
}

// MountFindings serves the result of find to any client, so it must name no queue, topic or quota. Package doctor, which imports this
// one, provides it.
func MountFindings[T any](o *Server, find func(context.Context) T) {
	o.all.Handle("GET /findings", limitListing(jsonHandler(func(r *http.Request) (T, error) { return find(r.Context()), nil })))
}

// MountConsole serves the console on the admin endpoint.
func (o *Server) MountConsole(console http.Handler) { MountConsole(o.all, console) }

// MountConsole serves the console at /console/ and redirects the root to it.
func MountConsole(mux *http.ServeMux, console http.Handler) {
	mux.Handle("/console/", console)
	for _, path := range []string{"GET /{$}", "GET /console"} {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", "console/") // relative, for proxies that serve it below a path
			w.WriteHeader(http.StatusSeeOther)
		})
	}
}

// ServeHTTP serves the routes that the SQS endpoint shares: health checks and node metrics.
func (o *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { o.route(o.shared, w, r) }

// route serves health checks at once, and other requests when the node is open.
func (o *Server) route(routes *http.ServeMux, w http.ResponseWriter, r *http.Request) {
	if strings.HasPrefix(r.URL.Path, "/health/") || o.gate.IsOpen() || o.awaitStart(w, r) {
		routes.ServeHTTP(w, r)
	}
}

// awaitStart holds a request at the gate, and reports whether it was admitted. The wait may outlast readTimeout, which therefore restarts.
func (o *Server) awaitStart(w http.ResponseWriter, r *http.Request) bool {
	admitted := o.gate.Admit(w, r)
	if admitted && r.ContentLength != 0 { // without a body, the deadline's expiry would cancel the request
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(readTimeout)) // the read reports a closed connection
	}
	return admitted
}

// Serve serves the admin API on a TCP listener or the admin socket, until Shutdown or an error.
func (o *Server) Serve(l net.Listener) error { return serve(o.http, l) }

// ServeMetrics serves the metrics of the node, its queues and its topics, and nothing else, until Shutdown or an error.
func (o *Server) ServeMetrics(l net.Listener) error { return serve(o.metricsHTTP, l) }

func serve(server *http.Server, l net.Listener) error {
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// Shutdown stops Serve and ServeMetrics. Admin requests in progress get shutdownTimeout to finish.
func (o *Server) Shutdown() {
	o.metricsHTTP.Close()
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	if o.http.Shutdown(ctx) != nil {
		o.http.Close()
	}
}

package admin

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"sqsd/cmd/sqsd/internal/api/limit"
	"sqsd/cmd/sqsd/internal/auth"
	"sqsd/cmd/sqsd/internal/auth/audit"
	"sqsd/cmd/sqsd/internal/auth/users"
	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/cluster/gather"
	"sqsd/cmd/sqsd/internal/cluster/membership"
	"sqsd/cmd/sqsd/internal/cluster/transport"
	"sqsd/cmd/sqsd/internal/datadir"
	"sqsd/cmd/sqsd/internal/encrypt"
	"sqsd/cmd/sqsd/internal/host"
	"sqsd/node"
	"sqsd/node/queue"
	"sqsd/wire"
)

// Limits of the listener. Nothing here waits for long.
const (
	readTimeout     = 10 * time.Second
	writeTimeout    = time.Minute
	idleTimeout     = 3 * time.Minute
	maxHeaderBytes  = 64 << 10
	maxScrapes      = 10 // at a time: they cost more than other requests, and anybody can make them
	shutdownTimeout = time.Second
)

// Node is the one that an operator tells of.
type Node struct {
	ID             node.NodeID
	Format         node.Format // the newest that it writes and reads
	MaxConnections int         // to the SQS endpoint
	MaxQueues      int         // that have metrics of their own
	OpenAccess     bool        // also for operators
	Unsigned       bool        // nobody has to sign requests
	Host           *host.Host
	Survey         *gather.Survey
	Gate           *auth.Gate
	Users          *users.Register
	Members        *membership.Reconciler
	Peers          *transport.Transport
	Space          *datadir.Space
	DataSize       func() uint64 // of queues and logs on the disk, in bytes
	SQS            wire.Config
	Audit          *audit.Log
	Seals          *encrypt.Keys
	Certificates   []*certs.Pair // that the node shows to others
}

// Operator tells how a node is.
type Operator struct {
	node     Node
	started  time.Time
	registry *prometheus.Registry
	syncs    prometheus.Histogram
	hit      []queue.Damage // queues, by damage that this start has mended
	shared   *http.ServeMux // what is served at the SQS endpoint as well
	all      *http.ServeMux // what is served at the operators' listener
	http     http.Server

	balancers *balancers
	stopping  atomic.Bool // the node is about to stop
}

// New makes an operator that has nothing to tell yet, but counts.
func New(logger *slog.Logger) *Operator {
	o := &Operator{
		registry: prometheus.NewRegistry(),
		syncs: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "sqsd_log_sync_seconds", Help: "Time to sync a raft log write to disk.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 2, 16),
		}),
		started: time.Now(),
		shared:  http.NewServeMux(), all: http.NewServeMux(), balancers: newBalancers(),
		http: http.Server{
			ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout, ConnContext: limit.Context,
			MaxHeaderBytes: maxHeaderBytes,
			ErrorLog:       slog.NewLogLogger(logger.Handler(), slog.LevelDebug),
		},
	}
	o.http.Handler = http.NewCrossOriginProtection().Handler(o.all) // pages of other sites get here through an operator's browser
	setAside := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "sqsd_messages_set_aside",
		Help: "Unreadable messages dropped by the repair of a corrupt state store at startup. A queue with an unknown loss counts as 1.",
	}, func() float64 { return float64(o.lost()) })
	o.registry.MustRegister(o.syncs, setAside, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return o
}

// LogSynced counts a write to the log, which was on stable storage after d.
func (o *Operator) LogSynced(d time.Duration) { o.syncs.Observe(d.Seconds()) }

// Metrics is where other parts of the node add theirs.
func (o *Operator) Metrics() prometheus.Registerer { return o.registry }

// Open gives the operator a node to tell of.
func (o *Operator) Open(n Node) {
	o.node = n
	o.registry.MustRegister(&nodeCollector{n}, shardCollector{n.Host})
	o.registerHealth()
	o.shared.Handle("GET /metrics", promhttp.HandlerFor(o.registry, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes}))
	queues := prometheus.NewRegistry()
	queues.MustRegister(queueCollector{n.Host, n.MaxQueues})
	all := o.all
	all.Handle("/", o.shared)
	all.Handle("GET /queues/{name}/messages", n.trusted(answer(n.peek)))
	all.Handle("GET /archive", n.trusted(serveBackup(n)))
	all.Handle("POST /archive", n.trusted(restore(n)))
	all.Handle("GET /access", n.trusted(answer(n.explain)))
	all.Handle("GET /debug/pprof/", n.trusted(profiles()))
	all.Handle("GET /trace", n.trusted(http.HandlerFunc(o.trace)))
	all.Handle("GET /users", n.trusted(answer(n.listUsers)))
	all.Handle("POST /users", n.trusted(answer(n.changeUsers)))
	all.Handle("GET /users/secrets", owned(answer(n.exportUsers)))
	ofMembers := http.NewServeMux() // all below /members is refused to others, whether it exists or not
	ofMembers.Handle("GET /members", answer(func(*http.Request) (membership.Standing, error) { return n.Members.Standing() }))
	ofMembers.HandleFunc("POST /members/{change}/{node}", n.changeMembers)
	all.Handle("/members", owned(ofMembers))
	all.Handle("/members/", owned(ofMembers))
	all.Handle("POST /shards", owned(http.HandlerFunc(n.wantShards)))
	corruption := answer(func(*http.Request) ([]queue.Damage, error) { return o.hit, nil })
	all.Handle("GET /corruption", corruption)
	all.Handle("GET /damage", corruption) // its older name
	all.Handle("GET /queues", answer(o.queues))
	all.Handle("GET /status", answer(func(r *http.Request) (Status, error) { return o.Status(r.Context()) }))
	all.Handle("GET /metrics/queues", promhttp.HandlerFor(queues, promhttp.HandlerOpts{}))
}

// Show adds the console to the operators' listener, whose first page it is.
func (o *Operator) Show(console http.Handler) {
	o.all.Handle("/console/", console)
	for _, path := range []string{"GET /{$}", "GET /console"} {
		o.all.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", "console/") // relative, for proxies that serve it below a path
			w.WriteHeader(http.StatusSeeOther)
		})
	}
}

// ServeHTTP answers health checks and scrapes of the node's metrics.
func (o *Operator) ServeHTTP(w http.ResponseWriter, r *http.Request) { o.shared.ServeHTTP(w, r) }

// Serve answers what comes to the operators' listener or to the socket, until Shutdown or a failure.
func (o *Operator) Serve(l net.Listener) error {
	if err := o.http.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// Shutdown ends Serve. Requests under way have a moment to end.
func (o *Operator) Shutdown() {
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	if o.http.Shutdown(ctx) != nil {
		o.http.Close()
	}
}

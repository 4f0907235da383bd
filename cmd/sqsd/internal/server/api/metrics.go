package api

import (
	"cmp"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"sqsd/cmd/sqsd/internal/server/api/limit"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// metrics holds the endpoint's metrics.
type metrics struct {
	requests *prometheus.CounterVec
	seconds  *prometheus.HistogramVec
	// succeeded maps an action to its *series, because validating and hashing labels costs more than counting.
	succeeded sync.Map
}

// series are the metrics of one action and outcome.
type series struct {
	requests prometheus.Counter
	seconds  prometheus.Observer
}

func (m *metrics) seriesOf(action string, c *httpapi.Observed) *series {
	if s, ok := m.succeeded.Load(action); ok && c.Err == nil {
		return s.(*series)
	}
	s := &series{m.requests.WithLabelValues(action, c.Outcome()), m.seconds.WithLabelValues(action)}
	if c.Err == nil {
		m.succeeded.Store(strings.Clone(action), s)
	}
	return s
}

func newMetrics(registry prometheus.Registerer) *metrics {
	m := &metrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "sqsd_requests_total",
			Help: "API requests by action and outcome (OK or the error code).",
		}, []string{"action", "code"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "sqsd_request_seconds", Help: "Request latency from the end of the request body to the response, including long polls.",
			Buckets: prometheus.ExponentialBuckets(0.00025, 2, 18),
		}, []string{"action"}),
	}

	registry.MustRegister(m.requests, m.seconds)
	m.startAtZero()
	return m
}

// unknownAction labels a request that names no action or fails authentication.
const unknownAction = "unknown"

// startAtZero creates the series that the alerts and the dashboard select, because rate() and increase() miss the events with which a
// series appears. All combinations of actions and codes would be thousands of series.
func (m *metrics) startAtZero() {
	for _, action := range slices.Concat(wire.Actions(), wire.TopicActions(), []string{wire.AssumeRoleWithWebIdentity, unknownAction}) {
		for _, code := range []string{"OK", wire.AccessDenied.Query(), wire.InternalFailure.Query(), wire.ServiceUnavailable.Query()} {
			m.requests.WithLabelValues(action, code)
		}
	}

	for _, code := range []wire.Code{
		wire.ExpiredToken, wire.IncompleteSignature, wire.InvalidSecurity, wire.InvalidSignature, wire.UnrecognizedClient,
	} {
		m.requests.WithLabelValues(unknownAction, code.Query())
	}
	for _, code := range []wire.Code{wire.ExpiredIdentityToken, wire.IDPCommunicationError, wire.InvalidIdentityToken} {
		m.requests.WithLabelValues(wire.AssumeRoleWithWebIdentity, code.Query())
	}

	m.seconds.WithLabelValues("SendMessage")
	m.seconds.WithLabelValues("Publish")
}

func (e *Endpoint) observe(r *http.Request, c *httpapi.Observed) {
	e.observeAs(r, c, e.userOf(c.Caller))
}

// observeAs counts and times a user's call, and writes it to the applicable logs.
func (e *Endpoint) observeAs(r *http.Request, c *httpapi.Observed, user string) {
	e.recordClient(r, c, user)
	action := cmp.Or(c.Action, unknownAction)
	outcome := c.Outcome()

	s := e.metrics.seriesOf(action, c)
	s.requests.Inc()
	s.seconds.Observe(c.Duration.Seconds())

	if c.Audited {
		e.cfg.Audit(r, c)
	}
	if e.cfg.Logger.Enabled(r.Context(), slog.LevelDebug) {
		e.cfg.Logger.Debug("call", "outcome", outcome, "caller", cmp.Or(c.Caller, "anonymous"), "remote", r.RemoteAddr,
			"request", c.RequestID, "action", action, "queue", c.Queue, "took", c.Duration)
	}
}

// registerLimits registers the metrics of connections and of load shedding.
func (e *Endpoint) registerLimits(l *limit.Listener) {
	l.Register(e.cfg.Metrics, "sqs")
	refused := func(reason string, n *limit.LoggedCounter) prometheus.Collector {
		return prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "sqsd_requests_shed_total", Help: "Requests rejected by load shedding: a client's concurrency share, or the memory limit.",
			ConstLabels: prometheus.Labels{"reason": reason},
		}, count(n))
	}

	e.cfg.Metrics.MustRegister(refused("client", e.overShare), refused("memory", e.outOfMemory),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "sqsd_connections", Help: "Open connections to the SQS endpoint."},
			func() float64 { return float64(l.Connections()) }),
		prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "sqsd_connections_full_total",
			Help: "New connections that waited or evicted an idle connection because --max-connections was reached.",
		}, count(l.Full)))
}

func count(n *limit.LoggedCounter) func() float64 {
	return func() float64 { return float64(n.Count()) }
}

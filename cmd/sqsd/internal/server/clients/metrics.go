package clients

import (
	"maps"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// The first maxLabels users get their own series. The rest share those of otherUsers.
const (
	maxLabels  = 1000
	otherUsers = "(other)"
)

var requestsDesc = prometheus.NewDesc("sqsd_user_requests_total", "API requests by user and result (ok or error).",
	[]string{"user", "result"}, nil)

type counters struct{ succeeded, failed atomic.Uint64 }

// userMetrics outlasts evictions, so that a counter never starts again.
type userMetrics struct {
	mu     sync.Mutex
	byUser map[string]*counters
}

func (m *userMetrics) of(user string) *counters {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.byUser == nil {
		m.byUser = map[string]*counters{}
	}

	user = strings.ToValidUTF8(user, replacement)
	if m.byUser[user] == nil && len(m.byUser) >= maxLabels {
		user = otherUsers
	}
	if m.byUser[user] == nil {
		m.byUser[user] = &counters{}
	}
	return m.byUser[user]
}

// Describe implements [prometheus.Collector].
func (t *Table) Describe(to chan<- *prometheus.Desc) { to <- requestsDesc }

// Collect implements [prometheus.Collector].
func (t *Table) Collect(to chan<- prometheus.Metric) {
	t.metrics.mu.Lock()
	byUser := maps.Clone(t.metrics.byUser)
	t.metrics.mu.Unlock()
	for user, c := range byUser {
		to <- prometheus.MustNewConstMetric(requestsDesc, prometheus.CounterValue, float64(c.succeeded.Load()), user, "ok")
		to <- prometheus.MustNewConstMetric(requestsDesc, prometheus.CounterValue, float64(c.failed.Load()), user, "error")
	}
}

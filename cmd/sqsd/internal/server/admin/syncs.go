package admin

import (
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// A disk is judged by the last minute, in periods. A slow disk completes few syncs, so the quick ones before it would outweigh them in a
// single histogram. It takes several slow periods, because a good disk also has a slow sync now and then.
const (
	syncPeriod               = 5 * time.Second
	syncPeriods, slowPeriods = 12, 4
)

// recentSyncs has the latencies of the latest log syncs. Its times count from the node's start. It is safe for concurrent use.
type recentSyncs struct {
	mu      sync.Mutex
	periods [syncPeriods]struct {
		began     time.Duration
		latencies prometheus.Histogram // nil before the first sync
	}
}

func newSyncHistogram() prometheus.Histogram {
	return prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "sqsd_log_sync_seconds", Help: "Time to sync a raft log write to disk.",
		Buckets: prometheus.ExponentialBuckets(0.0001, 2, 16),
	})
}

func (s *recentSyncs) add(now, latency time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := &s.periods[now/syncPeriod%syncPeriods]
	if began := now.Truncate(syncPeriod); p.latencies == nil || p.began != began {
		p.began = began
		p.latencies = newSyncHistogram()
	}
	p.latencies.Observe(latency.Seconds())
}

// p99 returns the 99th percentile, in seconds, that at least slowPeriods of the recent periods have reached.
func (s *recentSyncs) p99(now time.Duration) float64 {
	s.mu.Lock()
	defer s.mu.Unlock()

	var all [syncPeriods]float64
	for i, p := range s.periods {
		if p.latencies != nil && now-p.began < syncPeriods*syncPeriod {
			all[i] = tailLatency(p.latencies)
		}
	}
	slices.Sort(all[:])
	return all[syncPeriods-slowPeriods]
}

// tailLatency returns the lower bound of the bucket that has the 99th percentile. Among fewer than 100 syncs that would be the slowest
// one, so it takes the median instead.
func tailLatency(h prometheus.Histogram) (value float64) {
	var m dto.Metric
	if h.Write(&m) != nil {
		return 0
	}

	count := m.GetHistogram().GetSampleCount()
	within := count - count/100
	if count < 100 {
		within = (count + 1) / 2
	}
	for _, b := range m.GetHistogram().GetBucket() {
		if b.GetCumulativeCount() >= within {
			break
		}
		value = b.GetUpperBound()
	}
	return value
}

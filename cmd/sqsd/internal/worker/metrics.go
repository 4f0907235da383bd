package worker

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Metrics is what a worker reports about itself. It is a [prometheus.Collector], and decides the readiness check.
type Metrics struct {
	queueUp  atomic.Bool // the last request to the queue succeeded
	targetUp atomic.Bool // false while the target accepts no connections, or keeps failing its probes
	bypassed atomic.Bool // see expiry.go

	messages *prometheus.CounterVec
	running  prometheus.Gauge
	duration prometheus.Histogram
	all      []prometheus.Collector
}

// NewMetrics returns the metrics of a worker that has not reached its queue yet, and has no evidence against its target.
func NewMetrics(concurrency int) *Metrics {
	m := &Metrics{
		messages: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "sqsd_worker_messages_total",
			Help: "Received messages that the target handled, that failed, or that were returned to the queue through no fault of theirs.",
		}, []string{"outcome"}),
		running: prometheus.NewGauge(prometheus.GaugeOpts{Name: "sqsd_worker_calls_in_flight", Help: "Calls to the target in progress."}),
		duration: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "sqsd_worker_call_seconds", Help: "Duration of the calls to the target, including failed ones.",
			Buckets: []float64{0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 180, 900, 3600},
		}),
	}

	m.all = []prometheus.Collector{
		m.messages, m.running, m.duration,
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "sqsd_worker_concurrency", Help: "Limit of the calls in progress."},
			func() float64 { return float64(concurrency) }),
		flagGauge("sqsd_worker_queue_up", "1 if the worker's last request to its queue succeeded, otherwise 0.", &m.queueUp),
		flagGauge("sqsd_worker_target_up", "0 while the target accepts no connections or keeps failing its probes, otherwise 1.", &m.targetUp),
		flagGauge("sqsd_worker_breaker_bypassed", "1 while every failure counts because messages may expire, otherwise 0.", &m.bypassed),
	}

	m.targetUp.Store(true)
	m.settled(0, 0, 0) // increase() misses the first event of a series that does not start at 0
	return m
}

func flagGauge(name, help string, flag *atomic.Bool) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, func() float64 {
		if flag.Load() {
			return 1
		}
		return 0
	})
}

// call measures a call to the target until done is called.
func (m *Metrics) call() (done func()) {
	started := time.Now()
	m.running.Inc()
	return func() {
		m.running.Dec()
		m.duration.Observe(time.Since(started).Seconds())
	}
}

// settled counts the messages of a batch.
func (m *Metrics) settled(handled, failed, returned int) {
	m.messages.WithLabelValues("handled").Add(float64(handled))
	m.messages.WithLabelValues("failed").Add(float64(failed))
	m.messages.WithLabelValues("returned").Add(float64(returned))
}

// Ready says why the worker cannot deliver messages. It omits the cause, which is in the log, because the check needs no credentials.
func (m *Metrics) Ready() error {
	switch {
	case !m.queueUp.Load():
		return errors.New("the queue is unavailable")
	case !m.targetUp.Load():
		return errors.New("the target is down")
	}
	return nil
}

// Describe implements [prometheus.Collector].
func (m *Metrics) Describe(out chan<- *prometheus.Desc) { prometheus.DescribeByCollect(m, out) }

// Collect implements [prometheus.Collector].
func (m *Metrics) Collect(out chan<- prometheus.Metric) {
	for _, c := range m.all {
		c.Collect(out)
	}
}

package admin

import (
	"github.com/prometheus/client_golang/prometheus"

	"sqsd/node/admission/flow"
	"sqsd/wire"
)

// Overload describes the latest time that a node rejected a request for overload, or made one wait long.
type Overload struct {
	Age        float64  `json:"ageSeconds"`
	Heaviest   []string `json:"heaviest"`   // such as "queue jobs" or "topic news", the heaviest first
	Rejections uint64   `json:"rejections"` // since the node started
}

func overloadOf(s flow.Stats) *Overload {
	if s.Heaviest == nil {
		return nil
	}
	o := &Overload{Age: s.SinceOverload.Seconds(), Rejections: s.Rejections}
	for _, d := range s.Heaviest {
		o.Heaviest = append(o.Heaviest, wire.ResourceOf(d.Key).String())
	}
	return o
}

var (
	flowBudget = newDesc("sqsd_flow_budget_bytes", "Memory budget for requests and responses in progress; see --memory-budget.")
	flowUsed   = prometheus.NewDesc("sqsd_flow_used_bytes", "Reserved part of the memory budget, by pool: requests, responses or windows.",
		[]string{"pool"}, nil)
	flowWaiting     = newDesc("sqsd_flow_waiting", "Requests and responses that are waiting for the memory budget.")
	flowWaits       = newDesc("sqsd_flow_waits_total", "Completed waits for the memory budget.")
	flowWaitTime    = newDesc("sqsd_flow_wait_seconds_total", "Total duration of the completed waits for the memory budget.")
	flowRejections  = newDesc("sqsd_flow_rejections_total", "Requests rejected for overload, without any effect.")
	flowSlowClients = newDesc("sqsd_flow_slow_clients_total", "Clients disconnected for sending or reading a large body too slowly.")
)

// flowCollector reports the node's use of its memory budget.
type flowCollector struct{ flow *flow.Controller }

// Describe implements [prometheus.Collector].
func (c flowCollector) Describe(out chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, out) }

// Collect implements [prometheus.Collector].
func (c flowCollector) Collect(out chan<- prometheus.Metric) {
	s := c.flow.Stats()
	out <- prometheus.MustNewConstMetric(flowBudget, prometheus.GaugeValue, float64(s.Budget))
	out <- prometheus.MustNewConstMetric(flowUsed, prometheus.GaugeValue, float64(s.RequestBytes), "requests")
	out <- prometheus.MustNewConstMetric(flowUsed, prometheus.GaugeValue, float64(s.ResponseBytes), "responses")
	out <- prometheus.MustNewConstMetric(flowUsed, prometheus.GaugeValue, float64(s.WindowBytes), "windows")
	out <- prometheus.MustNewConstMetric(flowWaiting, prometheus.GaugeValue, float64(s.Waiting))
	out <- prometheus.MustNewConstMetric(flowWaits, prometheus.CounterValue, float64(s.Waits))
	out <- prometheus.MustNewConstMetric(flowWaitTime, prometheus.CounterValue, s.WaitTime.Seconds())
	out <- prometheus.MustNewConstMetric(flowRejections, prometheus.CounterValue, float64(s.Rejections))
	out <- prometheus.MustNewConstMetric(flowSlowClients, prometheus.CounterValue, float64(s.SlowClients))
}

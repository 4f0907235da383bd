package admin

import (
	"cmp"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"
)

var nodeSlow = prometheus.NewDesc("sqsd_node_slow", "1 for each node that avoids leadership because it is much slower than its peers.",
	[]string{"node_id", "cause"}, nil)

// collectSlowNodes includes the peers, because the scrape of a stalling node may time out.
func (c *nodeCollector) collectSlowNodes(out chan<- prometheus.Metric) {
	slow := c.Fitness.SlowNodes()
	if slow[c.ID] == "" {
		out <- prometheus.MustNewConstMetric(nodeSlow, prometheus.GaugeValue, 0, fmt.Sprint(c.ID), "")
	}
	for id, cause := range slow {
		out <- prometheus.MustNewConstMetric(nodeSlow, prometheus.GaugeValue, 1, fmt.Sprint(id), cause)
	}
}

// markSlowNodes takes each node's own verdict or, if the node did not respond, what it last told its peers.
func (s *Status) markSlowNodes() {
	for i := range s.Nodes {
		n := &s.Nodes[i]
		for _, source := range s.Nodes {
			if source.Report != nil && (source.ID == n.ID || n.Report == nil) {
				n.Slow = cmp.Or(n.Slow, source.Report.SlowNodes[n.ID])
			}
		}
	}
}

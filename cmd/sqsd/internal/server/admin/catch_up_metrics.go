package admin

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"sqsd/node/replica"
)

var (
	catchUpLabels = []string{"shard", "to"}

	catchUpDone = prometheus.NewDesc("sqsd_shard_catch_up_done_bytes", "Bytes that a replica has received in its catch-up.",
		catchUpLabels, nil)
	catchUpRemaining = prometheus.NewDesc("sqsd_shard_catch_up_remaining_bytes", "Estimated bytes that the replica still lacks.",
		catchUpLabels, nil)
	catchUpRate = prometheus.NewDesc("sqsd_shard_catch_up_bytes_per_second", "Recent rate of a replica's catch-up.", catchUpLabels, nil)
	catchUpTime = prometheus.NewDesc("sqsd_shard_catch_up_remaining_seconds",
		"Estimated time until a replica has caught up; absent while it is not gaining on the leader.", catchUpLabels, nil)
)

// reportCatchUps reports the members of a shard that are far behind this node, their leader.
func reportCatchUps(out chan<- prometheus.Metric, shard string, lags []replica.Lag) {
	for _, lag := range lags {
		c := lag.CatchUp
		if c == nil {
			continue
		}
		gauge := func(desc *prometheus.Desc, value uint64) {
			out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(value), shard, strconv.Itoa(int(lag.Node)))
		}

		gauge(catchUpDone, c.Done)
		gauge(catchUpRemaining, c.Remaining)
		gauge(catchUpRate, c.Rate)
		if c.Seconds > 0 {
			gauge(catchUpTime, c.Seconds)
		}
	}
}

package admin

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"sqsd/node/host"
	"sqsd/node/queue"
	"sqsd/node/replica"
)

// fanOutFamily is the counters of a topic, or of all topics of a shard.
type fanOutFamily struct{ published, copies *prometheus.Desc }

func newFanOutFamily(label string) fanOutFamily {
	return fanOutFamily{
		prometheus.NewDesc("sqsd_"+label+"_published_total", "Messages published, without duplicates.", []string{label}, nil),
		prometheus.NewDesc("sqsd_"+label+"_deliveries_total", "Copies of published messages, by outcome.", []string{label, "outcome"}, nil),
	}
}

func (f fanOutFamily) report(out chan<- prometheus.Metric, label string, counters queue.FanOut) {
	out <- prometheus.MustNewConstMetric(f.published, prometheus.CounterValue, float64(counters.Published), label)
	for outcome, n := range map[string]uint64{
		"filtered": counters.Filtered, "delivered": counters.Delivered, "dead_lettered": counters.DeadLettered, "dropped": counters.Dropped,
	} {
		out <- prometheus.MustNewConstMetric(f.copies, prometheus.CounterValue, float64(n), label, outcome)
	}
}

var (
	shardFanOut = newFanOutFamily("shard")
	topicFanOut = newFanOutFamily("topic")

	copiesPending = prometheus.NewDesc("sqsd_shard_deliveries_pending", "Copies of published messages that have not reached their queue.",
		[]string{"shard"}, nil)
	copiesStalled = prometheus.NewDesc("sqsd_shard_deliveries_stalled_seconds",
		"Longest time for which a subscriber's shard has accepted no pending copy.", []string{"shard"}, nil)
	topicsLeftOut      = newDesc("sqsd_topics_left_out", "Topics in shards led by this node whose metrics are omitted; see --metrics-queues.")
	topicSubscriptions = prometheus.NewDesc("sqsd_topic_subscriptions", "Number of subscriptions.", []string{"topic"}, nil)
)

// collectFanOut reports the topics of a shard that this node leads.
func collectFanOut(out chan<- prometheus.Metric, s *replica.Status) {
	shard := strconv.Itoa(int(s.Shard))
	shardFanOut.report(out, shard, s.FanOut)
	out <- prometheus.MustNewConstMetric(copiesPending, prometheus.GaugeValue, float64(s.PendingDeliveries), shard)
	out <- prometheus.MustNewConstMetric(copiesStalled, prometheus.GaugeValue, s.DeliveryStall.Seconds(), shard)
}

// topicCollector reports on each topic of the shards that this node leads, up to a limit.
type topicCollector struct {
	host  *host.Host
	limit int
}

// Describe sends nothing, which makes this an unchecked collector: the set of topics changes.
func (c topicCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements [prometheus.Collector].
func (c topicCollector) Collect(out chan<- prometheus.Metric) {
	led, err := c.host.ShardsWhere(host.IsLeader)
	if err != nil {
		return
	}
	byShard, _ := c.host.Topics(led) // none if the node is stopping
	all := host.MergeTopics(byShard)
	out <- prometheus.MustNewConstMetric(topicsLeftOut, prometheus.GaugeValue, float64(max(0, len(all)-c.limit)))
	for _, t := range all[:min(len(all), c.limit)] {
		topicFanOut.report(out, t.Name, t.FanOut)
		out <- prometheus.MustNewConstMetric(topicSubscriptions, prometheus.GaugeValue, float64(len(t.Subscriptions)), t.Name)
	}
}

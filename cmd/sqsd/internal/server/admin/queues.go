package admin

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"sqsd/node/host"
	"sqsd/node/replica"
)

// measure is a per-queue metric, which each shard also reports as the sum over its queues. The names follow the CloudWatch metrics of SQS.
type measure struct {
	name, help string
	kind       prometheus.ValueType
	of         func(*replica.QueueStatus) uint64
}

var measures = []measure{
	{"messages_in_backoff", "In-flight messages that wait for a retry.", prometheus.GaugeValue,
		func(s *replica.QueueStatus) uint64 { return uint64(s.InBackoff) }},
	{"receives_waiting", "Long polls waiting for messages.", prometheus.GaugeValue,
		func(s *replica.QueueStatus) uint64 { return uint64(s.Polls) }},
	{"bytes", "Size of the stored messages, including attributes.", prometheus.GaugeValue,
		func(s *replica.QueueStatus) uint64 { return s.Bytes }},
	{"kept_messages", "Deleted messages that can be restored.", prometheus.GaugeValue, func(s *replica.QueueStatus) uint64 { return s.Kept }},
	{"kept_bytes", "Size of the deleted messages that can be restored.", prometheus.GaugeValue,
		func(s *replica.QueueStatus) uint64 { return s.KeptBytes }},
	{"sent_total", "Messages sent.", prometheus.CounterValue, func(s *replica.QueueStatus) uint64 { return s.Sent }},
	{"sent_bytes_total", "Size of the messages sent, including attributes.", prometheus.CounterValue,
		func(s *replica.QueueStatus) uint64 { return s.SentBytes }},
	{"deduplicated_total", "Sends to a FIFO queue that were deduplicated.", prometheus.CounterValue,
		func(s *replica.QueueStatus) uint64 { return s.Duplicates }},
	{"received_total", "Messages received, including redeliveries.", prometheus.CounterValue,
		func(s *replica.QueueStatus) uint64 { return s.Received }},
	{"empty_receives_total", "Receives that returned no messages since this node became the shard's leader.", prometheus.CounterValue,
		func(s *replica.QueueStatus) uint64 { return s.EmptyReceives }},
	{"deleted_total", "Messages deleted by a consumer.", prometheus.CounterValue, func(s *replica.QueueStatus) uint64 { return s.Deleted }},
	{"expired_total", "Messages deleted at the end of their retention period.", prometheus.CounterValue,
		func(s *replica.QueueStatus) uint64 { return s.Expired }},
	{"dead_lettered_total", "Messages that the redrive policy moved to the dead-letter queue.", prometheus.CounterValue,
		func(s *replica.QueueStatus) uint64 { return s.DeadLettered }},
	{"moved_total", "Messages that move tasks moved to other queues.", prometheus.CounterValue,
		func(s *replica.QueueStatus) uint64 { return s.Moved }},
}

// states lists the message states.
var states = []struct {
	name string
	of   func(*replica.QueueStatus) int
}{
	{"visible", func(s *replica.QueueStatus) int { return s.Visible }},
	{"in_flight", func(s *replica.QueueStatus) int { return s.InFlight }},
	{"delayed", func(s *replica.QueueStatus) int { return s.Delayed }},
}

// family is all measures under one prefix and label.
type family struct {
	messages *prometheus.Desc
	measures []*prometheus.Desc
}

func newFamily(prefix, label string) (f family) {
	f.messages = prometheus.NewDesc(prefix+"messages", "Messages by state: visible, in_flight or delayed.", []string{label, "state"}, nil)
	for _, m := range measures {
		f.measures = append(f.measures, prometheus.NewDesc(prefix+m.name, m.help, []string{label}, nil))
	}
	return f
}

func (f family) report(out chan<- prometheus.Metric, label string, s *replica.QueueStatus) {
	for _, state := range states {
		out <- prometheus.MustNewConstMetric(f.messages, prometheus.GaugeValue, float64(state.of(s)), label, state.name)
	}
	for i, m := range measures {
		out <- prometheus.MustNewConstMetric(f.measures[i], m.kind, float64(m.of(s)), label)
	}
}

var (
	ofShard = newFamily("sqsd_shard_", "shard")
	ofQueue = newFamily("sqsd_queue_", "queue")

	shardVoters = prometheus.NewDesc("sqsd_shard_voters", "Number of voters in the shard.", []string{"shard"}, nil)
	shardFormat = prometheus.NewDesc("sqsd_shard_format", "Active data format of the shard.", []string{"shard"}, nil)
	shardCopied = prometheus.NewDesc("sqsd_shard_copied_ratio", "Fraction of the shard's messages copied to a new replica.",
		[]string{"shard", "to"}, nil)
	shardQueues      = prometheus.NewDesc("sqsd_shard_queues", "Number of queues in the shard.", []string{"shard"}, nil)
	shardToMove      = prometheus.NewDesc("sqsd_shard_queues_to_move", "Queues left to move to new shards.", []string{"shard"}, nil)
	shardBytesToMove = prometheus.NewDesc("sqsd_shard_bytes_to_move", "Estimated bytes left to copy to new shards.", []string{"shard"}, nil)
	shardAwaits      = prometheus.NewDesc("sqsd_shard_awaits_import", "1 if the shard waits for an import after a recovery.",
		[]string{"shard"}, nil)
	queueAge = prometheus.NewDesc("sqsd_queue_oldest_message_age_seconds", "Age of the oldest message; 0 if the queue is empty.",
		[]string{"queue"}, nil)
	queueRetention = prometheus.NewDesc("sqsd_queue_retention_seconds", "Age at which messages expire.", []string{"queue"}, nil)
	queueMaxBytes  = prometheus.NewDesc("sqsd_queue_max_bytes", "Size limit of the queue; 0 if it has none.", []string{"queue"}, nil)
	queuePaused    = prometheus.NewDesc("sqsd_queue_paused", "1 if the queue is paused, otherwise 0.", []string{"queue"}, nil)
	queueBlocked   = prometheus.NewDesc("sqsd_queue_blocked", "1 with the reason if deliveries are held back, otherwise 0.",
		[]string{"queue", "reason"}, nil)
	queueEvicted = prometheus.NewDesc("sqsd_queue_kept_evicted_total", "Kept messages that were erased early, for a quota or for disk space.",
		[]string{"queue"}, nil)
	queueDemand   = prometheus.NewDesc("sqsd_queue_demand", "Messages that consumers hold or could receive.", []string{"queue"}, nil)
	queuesLeftOut = newDesc("sqsd_queues_left_out", "Queues in shards that this node leads whose metrics are omitted; see --metrics-queues.")
)

// shardCollector reports the sums over the queues of each shard that this node leads. Only leaders report, so sums over the
// nodes are right.
type shardCollector struct{ host *host.Host }

// Describe implements [prometheus.Collector].
func (c shardCollector) Describe(out chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, out) }

// Collect implements [prometheus.Collector].
func (c shardCollector) Collect(out chan<- prometheus.Metric) {
	totals, err := c.host.TotalsWhere(host.IsLeader)
	if err != nil {
		return
	}

	for _, t := range totals {
		shard := strconv.Itoa(int(t.Shard))
		out <- prometheus.MustNewConstMetric(shardVoters, prometheus.GaugeValue, float64(len(t.Members.Voters)), shard)
		out <- prometheus.MustNewConstMetric(shardQueues, prometheus.GaugeValue, float64(t.Queues), shard)
		out <- prometheus.MustNewConstMetric(shardToMove, prometheus.GaugeValue, float64(t.ToMove), shard)
		out <- prometheus.MustNewConstMetric(shardFormat, prometheus.GaugeValue, float64(t.Format), shard)
		left := t.BytesToMove - min(t.BytesToMove, t.BytesCopied)
		out <- prometheus.MustNewConstMetric(shardBytesToMove, prometheus.GaugeValue, float64(left), shard)
		out <- prometheus.MustNewConstMetric(shardAwaits, prometheus.GaugeValue, oneIf(t.AwaitsImport), shard)

		for _, m := range t.Moves() {
			out <- prometheus.MustNewConstMetric(shardCopied, prometheus.GaugeValue, m.Copied, shard, strconv.Itoa(int(m.To)))
		}
		reportCatchUps(out, shard, t.Lags)
		ofShard.report(out, shard, &t.Sum)
	}
}

// queueCollector reports on each queue of the shards that this node leads, up to a bound.
type queueCollector struct {
	host *host.Host
	most int
	now  func() time.Time
}

// Describe sends nothing, which makes this an unchecked collector: the set of queues changes.
func (c queueCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements [prometheus.Collector].
func (c queueCollector) Collect(out chan<- prometheus.Metric) {
	led, err := c.host.ShardsWhere(host.IsLeader)
	if err != nil {
		return
	}
	totals, err := c.host.Totals(led)
	if err != nil {
		return
	}
	byShard, err := c.host.Queues(led, c.most, true)
	if err != nil {
		return
	}

	queues := host.MergeQueues(byShard, c.most)
	left := -len(queues)
	for _, t := range totals {
		left += t.Queues
	}
	out <- prometheus.MustNewConstMetric(queuesLeftOut, prometheus.GaugeValue, float64(max(0, left)))

	now := c.now()
	defaultLimit := c.host.MaxQueueBytes()
	for _, s := range queues {
		ofQueue.report(out, s.Name, &s)
		out <- prometheus.MustNewConstMetric(queueAge, prometheus.GaugeValue, ageOf(&s, now).Seconds(), s.Name)
		out <- prometheus.MustNewConstMetric(queueRetention, prometheus.GaugeValue, retentionOf(&s).Seconds(), s.Name)
		out <- prometheus.MustNewConstMetric(queueMaxBytes, prometheus.GaugeValue, float64(SizeOf(&s, defaultLimit).MaxBytes), s.Name)
		out <- prometheus.MustNewConstMetric(queueEvicted, prometheus.CounterValue, float64(s.KeptEvicted), s.Name)

		isPaused := PauseOf(&s, now).Paused
		reason := DeliveryOf(&s, isPaused).BlockedBy
		out <- prometheus.MustNewConstMetric(queuePaused, prometheus.GaugeValue, oneIf(isPaused), s.Name)
		out <- prometheus.MustNewConstMetric(queueBlocked, prometheus.GaugeValue, oneIf(reason != ""), s.Name, string(reason))
		out <- prometheus.MustNewConstMetric(queueDemand, prometheus.GaugeValue, float64(demand(&s, isPaused)), s.Name)
	}
}

func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}

func retentionOf(s *replica.QueueStatus) time.Duration {
	return time.Duration(s.Retention) * time.Millisecond
}

// ageOf is the age of a queue's oldest message; 0 if there is none.
func ageOf(s *replica.QueueStatus, now time.Time) time.Duration {
	if s.Oldest == 0 {
		return 0
	}
	return max(0, now.Sub(time.UnixMilli(int64(s.Oldest))))
}

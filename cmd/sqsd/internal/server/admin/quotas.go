package admin

import (
	"context"
	"fmt"
	"strconv"

	"github.com/dustin/go-humanize"
	"github.com/prometheus/client_golang/prometheus"

	"sqsd/node/admission/quota"
)

// Quota is a quota with its use.
type Quota quota.Total

// Quotas is the response body of GET /quotas.
type Quotas struct {
	All []Quota `json:"quotas"`
	// Incomplete names the shards whose queues the totals omit.
	Incomplete string `json:"incomplete,omitempty"`
}

// QuotasOf converts a meter's totals.
func QuotasOf(totals []quota.Total) []Quota {
	all := make([]Quota, len(totals))
	for i, t := range totals {
		all[i] = Quota(t)
	}
	return all
}

// Quotas measures the use of all quotas.
func (n *Node) Quotas(ctx context.Context) (Quotas, error) {
	totals, err := n.Meter.Measure(ctx)
	now := Quotas{All: QuotasOf(totals)}
	if err != nil {
		now.Incomplete = err.Error()
	}
	return now, nil
}

// IsReached reports whether the quota rejects sends or new queues.
func (q *Quota) IsReached() bool { return q.usedPart() >= 1 }

// IsNear reports whether the quota is close to a limit, but has reached neither.
func (q *Quota) IsNear() bool { return !q.IsReached() && q.usedPart() >= nearLimit }

// State says whether the quota rejects requests, for display.
func (q *Quota) State() string {
	switch {
	case q.IsReached():
		return "reached"
	case q.IsNear():
		return "nearly reached"
	}
	return "ok"
}

// SizeText returns the size with its limit and any kept messages, for display.
func (q *Quota) SizeText() string {
	text := humanize.IBytes(q.Bytes)
	if q.MaxBytes > 0 {
		text += " of " + humanize.IBytes(q.MaxBytes)
	}
	if q.KeptBytes > 0 {
		text += " (and " + humanize.IBytes(q.KeptBytes) + " kept)"
	}
	return text
}

// QueuesText returns the number of queues with its limit, for display.
func (q *Quota) QueuesText() string {
	if q.MaxQueues == 0 {
		return strconv.Itoa(q.Queues)
	}
	return fmt.Sprintf("%d of %d", q.Queues, q.MaxQueues)
}

// LargestText returns the largest queue with its size, for display. It is empty if all queues are.
func (q *Quota) LargestText() string {
	return NameLargest([]Queue{{Name: q.Largest, Bytes: q.LargestBytes}})
}

func (q *Quota) usedPart() (part float64) {
	if q.MaxBytes > 0 {
		part = float64(q.Bytes) / float64(q.MaxBytes)
	}
	if q.MaxQueues > 0 {
		part = max(part, float64(q.Queues)/float64(q.MaxQueues))
	}
	return part
}

// quotaCollector reports the node's latest measurement, which covers the whole cluster.
type quotaCollector struct{ meter *quota.Meter }

func newQuotaDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("sqsd_quota_"+name, help, []string{"prefix"}, nil)
}

var (
	quotaBytes     = newQuotaDesc("bytes", "Size of the prefix's queues and their dead-letter queues, in the whole cluster.")
	quotaKeptBytes = newQuotaDesc("kept_bytes", "Size of the deleted messages that those queues keep, in the space that the others leave.")
	quotaMaxBytes  = newQuotaDesc("max_bytes", "Size at which the prefix's queues reject sends; absent if there is no limit.")
	quotaQueues    = newQuotaDesc("queues", "Queues and topics with the prefix, in the whole cluster.")
	quotaMaxQueues = newQuotaDesc("max_queues", "Number of queues and topics that the prefix may have; absent if there is no limit.")
)

// Describe implements [prometheus.Collector].
func (quotaCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{quotaBytes, quotaKeptBytes, quotaMaxBytes, quotaQueues, quotaMaxQueues} {
		out <- d
	}
}

// Collect implements [prometheus.Collector].
func (c quotaCollector) Collect(out chan<- prometheus.Metric) {
	for _, t := range c.meter.Totals() {
		report := func(d *prometheus.Desc, value float64) {
			out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, t.Pattern())
		}
		report(quotaBytes, float64(t.Bytes))
		report(quotaKeptBytes, float64(t.KeptBytes))
		report(quotaQueues, float64(t.Queues))
		if t.MaxBytes > 0 {
			report(quotaMaxBytes, float64(t.MaxBytes))
		}
		if t.MaxQueues > 0 {
			report(quotaMaxQueues, float64(t.MaxQueues))
		}
	}
}

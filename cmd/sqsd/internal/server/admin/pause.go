package admin

import (
	"errors"
	"math"
	"net/http"
	"time"

	"sqsd/node/control/gather"
	"sqsd/node/replica"
	"sqsd/wire"
	"sqsd/wire/units"
)

// Pause is the pause of a queue. The zero value is a queue that is not paused.
type Pause struct {
	Paused bool `json:"paused,omitzero"`
	// Until is the end of a timed pause, and Remaining the seconds until then on the server's clock.
	Until     time.Time `json:"pausedUntil,omitzero"`
	Remaining float64   `json:"pauseRemainingSeconds,omitzero"`
}

// PauseOf returns a queue's pause at a time. An idle shard keeps a pause in its status after it has ended.
func PauseOf(q *replica.QueueStatus, now time.Time) Pause {
	switch end := time.UnixMilli(int64(q.PauseEnd)); {
	case q.PauseEnd == wire.Forever:
		return Pause{Paused: true}
	case end.After(now):
		return Pause{true, end.UTC(), end.Sub(now).Seconds()}
	}
	return Pause{}
}

// String describes the pause, such as "paused until resumed". It is empty for the zero value.
func (p Pause) String() string {
	switch {
	case !p.Paused:
		return ""
	case p.Until.IsZero():
		return "paused until resumed"
	}
	return "paused until " + p.Until.UTC().Format(time.DateTime) + " UTC"
}

// RisksExpiry reports whether the queue is paused with a message that will expire before the pause ends, or is past half its retention.
func (p Pause) RisksExpiry(age, retention time.Duration) bool {
	return p.Paused && age > 0 && (age > retention/2 || (retention-age).Seconds() <= p.Remaining)
}

// QueueSummary is the body of /queues/summary.
type QueueSummary struct {
	Paused      []Queue `json:"pausedQueues,omitempty"`
	Blocked     []Queue `json:"blockedQueues,omitempty"` // by anything but a pause
	TenantWaits []Queue `json:"queuesWithWaitingTenant,omitempty"`
	WithLimits  int     `json:"queuesWithDeliveryLimits,omitzero"`
	WithBackoff int     `json:"queuesWithRetryBackoff,omitzero"`
}

// summarize covers the reachable shards. It is cheaper than a listing, because it looks for the oldest message only in blocked queues.
func (n *Node) summarize(r *http.Request, catalog Catalog) (s QueueSummary, _ error) {
	all, err := catalog.Queues(r.Context(), math.MaxInt32, false)
	if _, some := errors.AsType[*gather.PartialError](err); err != nil && !some {
		return s, err
	}

	now := n.Now()
	var blocked []*replica.QueueStatus
	var names []string
	for i := range all {
		q := &all[i]
		if q.Backoff != (units.Backoff{}) {
			s.WithBackoff++
		}
		if q.Rate.Count > 0 || q.MaxInFlight > 0 {
			s.WithLimits++
		}
		if q.WaitingTenantHolds > 0 {
			s.TenantWaits = append(s.TenantWaits, n.describe(q, now))
		}
		if DeliveryOf(q, PauseOf(q, now).Paused).BlockedBy != "" {
			blocked = append(blocked, q)
			names = append(names, q.Name)
		}
	}
	if len(blocked) == 0 {
		return s, nil
	}

	oldest, _ := catalog.Oldest(r.Context(), names) // 0 for the queues of a shard that does not respond
	for i, q := range blocked {
		q.Oldest = oldest[i]
		if d := n.describe(q, now); d.Paused {
			s.Paused = append(s.Paused, d)
		} else {
			s.Blocked = append(s.Blocked, d)
		}
	}
	return s, nil
}

package admin

import (
	"cmp"
	"fmt"
	"strings"

	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/node/replica"
	"sqsd/wire"
)

// Blocker is why a queue delivers no more at the moment. Its values appear in JSON and as labels of metrics.
type Blocker string

// The blockers. If several apply, a queue reports the first.
const (
	ByPause         Blocker = "paused"
	ByQuota         Blocker = "in_flight_quota"
	ByInFlightLimit Blocker = "max_in_flight"
	ByRate          Blocker = "delivery_rate"
	ByBackoff       Blocker = "backoff"
	ByGroups        Blocker = "message_groups"
	ByShortPolls    Blocker = "short_polls"
)

// blockers describes each blocker. QUEUE stands for the queue's name.
var blockers = map[Blocker]struct{ text, remedy string }{
	ByPause: {"paused", "run sqsd queue resume QUEUE"},
	ByQuota: {"at the quota of in-flight messages",
		"fix the consumers so that they delete messages, and then end any backoff with sqsd queue retry QUEUE"},
	ByInFlightLimit: {"at its in-flight limit", "raise the limit with sqsd queue set QUEUE --max-in-flight NUMBER"},
	ByRate:          {"at its delivery rate", "raise the rate with sqsd queue set QUEUE --delivery-rate RATE"},
	ByBackoff:       {"waiting for retries", "fix the consumers, and then run sqsd queue retry QUEUE"},
	ByGroups: {"waiting for an earlier message in each FIFO group",
		"find those messages with sqsd queue peek QUEUE --state in-flight, or send with more group IDs"},
	ByShortPolls: {"below its delivery rate, because consumers pause after an empty short poll",
		"if they are running, run sqsd queue set QUEUE ReceiveMessageWaitTimeSeconds=20, or raise the burst"},
}

// Text completes "the queue is". It is empty for the zero value.
func (b Blocker) Text() string { return cmp.Or(blockers[b].text, string(b)) }

// Remedy says how to end the blocker of a queue.
func (b Blocker) Remedy(queue string) string {
	return strings.ReplaceAll(blockers[b].remedy, "QUEUE", queue)
}

// IsRoutine reports whether a queue that works well also has the blocker, between its deliveries.
func (b Blocker) IsRoutine() bool { return b == ByInFlightLimit || b == ByRate || b == ByGroups }

// Delivery has the settings that are in effect for a queue's deliveries, and what they do now.
type Delivery struct {
	RetryBackoff string  `json:"retryBackoff,omitempty"`
	Rate         string  `json:"deliveryRate,omitempty"`
	MaxInFlight  int     `json:"maxInFlight,omitzero"`
	InBackoff    int     `json:"inBackoff,omitzero"` // a part of the messages in flight
	BlockedBy    Blocker `json:"blockedBy,omitempty"`
	Remedy       string  `json:"remedy,omitempty"` // how to end BlockedBy
	// WaitingTenantHolds counts the messages for which a tenant keeps waiting. That is no [Blocker]: a slow tenant is meant to wait.
	WaitingTenantHolds int `json:"waitingTenantHolds,omitzero"`
}

// TenantWait says that a tenant of a queue waits, and how to end that. It is empty if none does.
func (d Delivery) TenantWait(queue string) string {
	if d.WaitingTenantHolds == 0 {
		return ""
	}
	return fmt.Sprintf("a tenant waits because it holds %d messages; unless its jobs are slow, run sqsd queue set %s --fair-share %s",
		d.WaitingTenantHolds, queue, wire.ShareDeliveries)
}

// DeliveryOf describes a queue for the CLI, the admin API, the metrics and the console.
func DeliveryOf(q *replica.QueueStatus, isPaused bool) Delivery {
	d := Delivery{RetryBackoff: q.Backoff.String(), Rate: q.Rate.String(), MaxInFlight: q.MaxInFlight, InBackoff: q.InBackoff}
	d.WaitingTenantHolds = q.WaitingTenantHolds
	d.BlockedBy = blockerOf(q, isPaused)
	d.Remedy = d.BlockedBy.Remedy(q.Name)
	if d.BlockedBy == ByInFlightLimit && q.Setting(wire.VisibilityChangeTag).InEffect == "" {
		d.Remedy += "; if consumers delay retries with ChangeMessageVisibility, add --visibility-change retry"
	}
	return d
}

func blockerOf(q *replica.QueueStatus, isPaused bool) Blocker {
	awaitsRetries := q.InBackoff > 0 && held(q) == 0
	switch {
	case isPaused:
		return ByPause
	case q.Visible == 0 && awaitsRetries:
		return ByBackoff
	case q.Visible == 0: // a limit blocks a queue only while messages wait
		return ""
	case q.AtQuota:
		return ByQuota
	case q.MaxInFlight > 0 && held(q) >= q.MaxInFlight:
		return ByInFlightLimit
	case q.Throttled:
		return ByRate
	case q.GroupsBlocked && awaitsRetries:
		return ByBackoff
	case q.GroupsBlocked:
		return ByGroups
	case q.ThrottledPoll && q.Rate.Count > 0:
		return ByShortPolls
	}
	return ""
}

// held returns the number of messages that consumers hold.
func held(q *replica.QueueStatus) int { return q.InFlight - q.InBackoff }

// demand estimates for an autoscaler how many messages consumers could hold now.
func demand(q *replica.QueueStatus, isPaused bool) int {
	more := cmp.Or(q.ReadyGroups, q.Visible) // a FIFO group occupies one consumer, however long it is
	switch {
	case isPaused || q.GroupsBlocked || q.AtQuota:
		more = 0
	case q.Throttled || q.ThrottledPoll || q.Polls > 0:
		more = min(more, 1) // not 0, which would stop the last consumer
	case q.Rate.Count > 0: // the consumers are slower than the rate, by an unknown factor, so let them double
		more = min(more, max(q.Rate.Burst, held(q)))
	}

	if q.MaxInFlight > 0 {
		more = min(more, max(0, q.MaxInFlight-held(q)))
	}
	return held(q) + more
}

// TagFaults explains, by name, each of a queue's [wire.SettingTags] that is not in effect.
func TagFaults(q *replica.QueueStatus) map[string]string {
	faults := map[string]string{}
	for setting := range wire.QueueSettings() {
		s := q.Setting(setting.Name)
		if fault := value.TagFault(q.Name, s.Name, s.Tag, s.InEffect); fault != "" {
			faults[s.Name] = fault
		}
	}
	return faults
}

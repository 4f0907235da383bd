package doctor

import (
	"time"

	"github.com/dustin/go-humanize/english"

	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/wire"
	"sqsd/wire/units"
)

// inactiveTags returns a check for each of the [wire.QueueSettings].
func inactiveTags() (all []check) {
	for s := range wire.QueueSettings() {
		all = append(all, check{"a queue's tag " + s.Name + " is not in effect",
			"a tag that is invalid, or that an earlier release ignored, takes effect only when it is set again", false,
			queues(func(_ *Facts, q *admin.Queue) string { return q.TagFaults[s.Name] })})
	}
	return all
}

func unknownTag(_ *Facts, q *admin.Queue) string {
	if q.UnknownTag == "" {
		return ""
	}
	return value.UnknownTag(q.UnknownTag)
}

// longBackoff finds a schedule under which a failing message expires before its last receive. Without a dead-letter queue that is how
// retries end, so it must only get one.
func longBackoff(_ *Facts, q *admin.Queue) string {
	b, _ := units.ParseBackoff(q.RetryBackoff)
	retries := 1
	if q.MaxReceives > 0 {
		retries = q.MaxReceives - 1
	}

	var total time.Duration
	for n, wait := 0, b.Initial; n < retries && wait > 0; n++ {
		total += wait
		wait = min(wait*time.Duration(b.Factor)/100, b.Max)
	}
	return when(total > 0 && total >= seconds(q.Retention), "a message waits for up to %v before receive %d, retention is %v",
		total.Round(time.Second), retries+1, seconds(q.Retention))
}

// slowRate finds a backlog that the delivery rate cannot let out in time, even if all of it was sent just now.
func slowRate(_ *Facts, q *admin.Queue) string {
	r, _ := units.ParseRate(q.Rate)
	// Delayed messages do not count, because the retention period of a long delay has not begun.
	backlog := q.Visible + q.InBackoff
	most := int64(r.Burst) + int64(r.PerSecond()*q.Retention)
	return when(r.Count > 0 && int64(backlog) > most, "%s, of which %s delivers at most %d within the retention of %v",
		english.Plural(backlog, "message", ""), q.Rate, most, seconds(q.Retention))
}

// blocker explains why more consumers would not help a queue.
func blocker(q *admin.Queue) string {
	return when(q.BlockedBy != "", ", and the queue is %s", q.BlockedBy.Text())
}

// NeedsWatching reports whether the checks must know if a queue delivers; see [Facts.Idle].
func NeedsWatching(q *admin.Queue) bool {
	hasOldBacklog := q.Visible > 0 && q.Age > longWait.Seconds()
	return hasOldBacklog || q.BlockedBy.IsRoutine()
}

func atQuota(_ *Facts, q *admin.Queue) string {
	return when(q.BlockedBy == admin.ByQuota, "%d in flight, of which %d are in backoff", q.InFlight, q.InBackoff)
}

// heldBack explains the blockers that have no check of their own.
func heldBack(f *Facts, q *admin.Queue) string {
	hasOwnCheck := q.BlockedBy == admin.ByPause || q.BlockedBy == admin.ByQuota
	delivers := q.BlockedBy.IsRoutine() && !f.Idle[q.Name]
	return when(q.BlockedBy != "" && !hasOwnCheck && !delivers, "%s%s", q.BlockedBy.Text(), when(q.Remedy != "", ": %s", q.Remedy))
}

func tenantWait(_ *Facts, q *admin.Queue) string { return q.TenantWait(q.Name) }

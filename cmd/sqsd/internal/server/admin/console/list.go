package console

import (
	"cmp"
	"math"
	"slices"

	"sqsd/cmd/sqsd/internal/server/admin"
	"sqsd/cmd/sqsd/internal/server/admin/doctor"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/wire"
)

// column is a sortable column of the queue list. The order is descending.
type column struct {
	Key, Title string
	Class      string // "wide" hides the column on narrow screens
	values     func(*watch, []*replica.QueueStatus) []float64
}

var columns = []column{
	{"visible", "Visible", "", each(func(_ *watch, q *replica.QueueStatus) float64 { return float64(q.Visible) })},
	{"flight", "In flight", "", each(func(_ *watch, q *replica.QueueStatus) float64 { return float64(q.InFlight) })},
	{"delayed", "Delayed", "wide", each(func(_ *watch, q *replica.QueueStatus) float64 { return float64(q.Delayed) })},
	{"size", "Size", "", each(func(_ *watch, q *replica.QueueStatus) float64 { return float64(q.Bytes) })},
	{"age", "Oldest", "", ages},
	{"sent", "Sent/s", "wide", latestRates(queueSent)},
	{"deleted", "Deleted/s", "wide", latestRates(queueDeleted)},
}

func latestRates(s series) func(*watch, []*replica.QueueStatus) []float64 {
	return each(func(w *watch, q *replica.QueueStatus) float64 { return s.latestRate(w.trend(wire.Queue(q.Name))) })
}

func each(value func(*watch, *replica.QueueStatus) float64) func(*watch, []*replica.QueueStatus) []float64 {
	return func(w *watch, queues []*replica.QueueStatus) (values []float64) {
		for _, q := range queues {
			values = append(values, value(w, q))
		}
		return values
	}
}

// ages returns sort keys that increase with the age of each queue's oldest message.
func ages(w *watch, queues []*replica.QueueStatus) (values []float64) {
	for _, sent := range w.oldest(queues) {
		if sent == 0 {
			values = append(values, math.Inf(-1))
		} else {
			values = append(values, -float64(sent))
		}
	}
	return values
}

// row is a queue in the list.
type row struct {
	*replica.QueueStatus
	Oldest        wire.Time // when its oldest message was sent
	Sent, Deleted float64   // per second
	Trend         string
	Pause         pauseView
	Size          *admin.Queue // see [admin.SizeOf]
	DeadLetters   int          // messages in its dead-letter queue
	Unavailable   bool         // its shard has no leader
	Sources       int          // queues that use it as their dead-letter queue
	TopicSources  int          // subscriptions that use it as their dead-letter queue
}

// Delivery returns the queue's delivery settings, and why it does not deliver.
func (r row) Delivery() admin.Delivery { return admin.DeliveryOf(r.QueueStatus, r.Pause.Paused) }

// queueList is the page of all queues.
type queueList struct {
	pager
	Sort                       string
	Columns                    []column
	Rows                       []row
	Visible, InFlight, Delayed int // totals over the matching queues
	Bytes                      uint64
	ToMove                     int // queues that have yet to move to new shards
	BytesToMove, BytesCopied   uint64
	MayCreate                  bool
	IsRestricted               bool // policies may hide queues from the caller
	Outage                     *outage
	Import                     []topology.ShardID // shards that wait for an import
	Drops                      []drop
	MoreDrops                  int
}

// queues lists one page of the matching queues.
func queues(v *visit) page {
	l := &queueList{Sort: v.FormValue("sort"), Columns: columns}
	p := page{template: "queues", title: "Queues", data: l}
	all, err := v.visibleQueues()
	p.incomplete = err
	p.queues = all

	now, _ := v.statusCache.get(v.Context())
	l.ToMove = now.ToMove
	l.BytesToMove = now.BytesToMove
	l.BytesCopied = now.BytesCopied
	l.MayCreate = v.mayCreate(wire.QueueKind, "CreateQueue")
	l.IsRestricted = v.isRestricted()
	l.Outage = v.outage(&now, all)
	if l.Outage != nil {
		p.covers = outageProblems
		if isPartial(err) {
			p.incomplete = nil
		}
	}
	l.Import = now.AwaitingImport()
	if l.Import != nil {
		p.covers = append([]string{doctor.ShardsAwaitImport}, p.covers...)
	}
	p.warns = p.covers == nil // warnings would distract from an outage

	topics, _ := v.topics()
	if drops := v.drops(topics); drops != nil {
		l.Drops = drops[:min(len(drops), maxDrops)]
		l.MoreDrops = max(0, len(drops)-maxDrops)
		p.covers = append([]string{doctor.DroppedCopies}, p.covers...)
	}

	var matching []*replica.QueueStatus
	matching, l.pager = search(v, all, func(q *replica.QueueStatus) string { return q.Name })
	for _, q := range matching {
		l.Visible += q.Visible
		l.InFlight += q.InFlight
		l.Delayed += q.Delayed
		l.Bytes += q.Bytes
	}
	l.sort(v.watch, matching)

	sources := map[string]int{}
	for i := range all {
		sources[all[i].DeadLetterQueue]++
	}
	topicSources := map[string]int{}
	for _, t := range topics {
		for _, s := range t.Subscriptions {
			topicSources[s.DeadLetterQueue]++
		}
	}

	shown := matching[l.First:l.Last]
	oldest := v.watch.oldest(shown)
	for i, q := range shown {
		trend := v.watch.trend(wire.Queue(q.Name))
		sent, deleted := queueSent.latestRate(trend), queueDeleted.latestRate(trend)
		l.Rows = append(l.Rows, row{
			QueueStatus: q, Oldest: oldest[i], Sent: sent, Deleted: deleted, Trend: backlogPath(trend), TopicSources: topicSources[q.Name],
			DeadLetters: messagesIn(all, q.DeadLetterQueue), Sources: sources[q.Name], Unavailable: slices.Contains(now.Leaderless, q.Shard),
			Pause: v.pauseOf(q, oldest[i]), Size: new(admin.SizeOf(q, v.cfg.MaxQueueBytes())),
		})
	}
	return p
}

// visibleQueues lists the queues that the caller may see. With an error the list is incomplete or stale.
func (v *visit) visibleQueues() ([]replica.QueueStatus, error) {
	all, err := v.watch.queues.get(v.Context())
	if v.caller.Rights < Admin {
		all = slices.DeleteFunc(slices.Clone(all), func(q replica.QueueStatus) bool { return !v.maySee(&q) })
	}
	return all, err
}

// mayCreate reports whether the caller may create a queue or topic with any name, for example one with the prefix of a team.
func (v *visit) mayCreate(kind wire.Kind, action string) bool {
	may := v.rightsFor(wire.Resource{Kind: kind}, "")
	user := v.cfg.Users.User(v.caller.Identity)
	return slices.ContainsFunc(append(user.ExampleNames(kind), ""), func(name string) bool { return may(action, name) })
}

// maySee reports whether the caller may see a queue in a list.
func (v *visit) maySee(q *replica.QueueStatus) bool {
	return v.rightsFor(wire.Queue(q.Name), q.Policy)("GetQueueAttributes", q.Name)
}

// messagesIn returns the number of messages in a queue, in all states.
func messagesIn(all []replica.QueueStatus, queueName string) int {
	if i, found := admin.FindQueue(all, queueName); found {
		return all[i].Visible + all[i].InFlight + all[i].Delayed
	}
	return 0
}

// sort orders the queues by a column, descending. The sort is stable, so ties stay in name order.
func (l *queueList) sort(w *watch, found []*replica.QueueStatus) {
	i := slices.IndexFunc(columns, func(c column) bool { return c.Key == l.Sort })
	if i < 0 {
		l.Sort = ""
		return
	}

	values := make(map[*replica.QueueStatus]float64, len(found))
	for i, value := range columns[i].values(w, found) {
		values[found[i]] = value
	}
	slices.SortStableFunc(found, func(a, b *replica.QueueStatus) int { return cmp.Compare(values[b], values[a]) })
}

// backlogPath draws a queue's total message count over time. A queue that was always empty has no line.
func backlogPath(samples []sample) string {
	var backlog []float64
	limit := 0.0
	for _, s := range samples {
		n := float64(s.of[queueVisible]) + float64(s.of[queueInFlight]) + float64(s.of[queueDelayed])
		backlog = append(backlog, n)
		limit = max(limit, n)
	}

	if limit == 0 {
		return ""
	}
	return path(backlog, limit)
}

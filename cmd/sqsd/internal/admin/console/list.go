package console

import (
	"cmp"
	"fmt"
	"html/template"
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"sqsd/cmd/sqsd/internal/admin"
	"sqsd/cmd/sqsd/internal/admin/doctor"
	"sqsd/node"
	"sqsd/wire"
)

// rowsPerPage is how many queues a page has.
const rowsPerPage = 50

// column is one of the list of queues, which can be sorted by it: the largest values come first.
type column struct {
	Key, Title string
	Class      string // "wide" where a phone has no place for it
	values     func(*watch, []*node.QueueStatus) []float64
}

var columns = []column{
	{"visible", "Visible", "", each(func(_ *watch, q *node.QueueStatus) float64 { return float64(q.Visible) })},
	{"flight", "In flight", "", each(func(_ *watch, q *node.QueueStatus) float64 { return float64(q.InFlight) })},
	{"delayed", "Delayed", "wide", each(func(_ *watch, q *node.QueueStatus) float64 { return float64(q.Delayed) })},
	{"age", "Oldest", "", ages},
	{"sent", "Sent/s", "wide", each(func(w *watch, q *node.QueueStatus) float64 { sent, _ := ratesOf(w.trend(q.Name)); return sent })},
	{"deleted", "Deleted/s", "wide", each(func(w *watch, q *node.QueueStatus) float64 {
		_, deleted := ratesOf(w.trend(q.Name))
		return deleted
	})},
}

func each(value func(*watch, *node.QueueStatus) float64) func(*watch, []*node.QueueStatus) []float64 {
	return func(w *watch, queues []*node.QueueStatus) (values []float64) {
		for _, q := range queues {
			values = append(values, value(w, q))
		}
		return values
	}
}

// ages are the larger the older the oldest message of a queue is.
func ages(w *watch, queues []*node.QueueStatus) (values []float64) {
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
	*node.QueueStatus
	Oldest        wire.Time // when its oldest message was sent
	Sent, Deleted float64   // a second
	Trend         string
	DeadLetters   int  // messages in its dead-letter queue
	Unavailable   bool // its shard has no leader
	Sources       int  // queues whose dead letters come here
}

// queueList is the page of all queues.
type queueList struct {
	Find, Sort                 string
	Columns                    []column
	Rows                       []row
	First, Last, Matches, All  int
	Visible, InFlight, Delayed int // of those that match
	ToMove                     int // queues that are to go to new shards
	BytesToMove, BytesCopied   uint64
	MayCreate                  bool
	Outage                     *outage
	Import                     []node.ShardID // that wait for an import
}

// queues lists the queues that match, one page of them.
func queues(v *visit) page {
	l := &queueList{Find: v.FormValue("find"), Sort: v.FormValue("sort"), Columns: columns}
	p := page{template: "queues", title: "Queues", data: l}
	all, err := v.watch.all(v.Context())
	if err != nil {
		p.problem = "This list may be incomplete or stale: " + err.Error() + "."
	}
	now, _ := v.checkup.look(v.Context())
	l.ToMove, l.BytesToMove, l.BytesCopied = now.ToMove, now.BytesToMove, now.BytesCopied
	l.MayCreate = v.rightsFor("", "")("CreateQueue", "")
	if v.caller.Rights < Admin {
		all = slices.DeleteFunc(slices.Clone(all), func(q node.QueueStatus) bool { return !v.maySee(&q) })
	}
	if l.Outage = v.outage(&now, all); l.Outage != nil {
		if p.covers = outageProblems; isPartial(err) {
			p.problem = ""
		}
	}
	if l.Import = now.AwaitingImport(); l.Import != nil {
		p.covers = append([]string{doctor.ShardsAwaitImport}, p.covers...)
	}
	l.All = len(all)
	matching := l.matching(all)
	for _, q := range matching {
		l.Visible, l.InFlight, l.Delayed = l.Visible+q.Visible, l.InFlight+q.InFlight, l.Delayed+q.Delayed
	}
	l.sort(v.watch, matching)
	l.Matches = len(matching)
	number, _ := strconv.Atoi(v.FormValue("page"))
	l.First = min(max(0, number-1)*rowsPerPage, max(0, l.Matches-1)/rowsPerPage*rowsPerPage)
	l.Last = min(l.First+rowsPerPage, l.Matches)
	sources := map[string]int{}
	for i := range all {
		sources[all[i].DeadLetterQueue]++
	}
	shown := matching[l.First:l.Last]
	oldest := v.watch.oldest(shown)
	for i, q := range shown {
		trend := v.watch.trend(q.Name)
		sent, deleted := ratesOf(trend)
		l.Rows = append(l.Rows, row{
			QueueStatus: q, Oldest: oldest[i], Sent: sent, Deleted: deleted, Trend: backlogPath(trend),
			DeadLetters: messagesIn(all, q.DeadLetterQueue), Sources: sources[q.Name], Unavailable: slices.Contains(now.Leaderless, q.Shard),
		})
	}
	return p
}

// maySee reports whether the caller may see a queue in a list.
func (v *visit) maySee(q *node.QueueStatus) bool {
	return v.rightsFor(q.Name, q.Policy)("GetQueueAttributes", q.Name)
}

// messagesIn is how many messages a queue has, in all states.
func messagesIn(all []node.QueueStatus, queueName string) int {
	if i, found := admin.FindQueue(all, queueName); found {
		return all[i].Visible + all[i].InFlight + all[i].Delayed
	}
	return 0
}

func (l *queueList) matching(all []node.QueueStatus) (found []*node.QueueStatus) {
	find := strings.ToLower(strings.TrimSpace(l.Find))
	for i := range all {
		if strings.Contains(strings.ToLower(all[i].Name), find) {
			found = append(found, &all[i])
		}
	}
	return found
}

// sort puts the queues with the largest values of a column first. They come in order of name, and stay so where values are the same.
func (l *queueList) sort(w *watch, found []*node.QueueStatus) {
	i := slices.IndexFunc(columns, func(c column) bool { return c.Key == l.Sort })
	if i < 0 {
		l.Sort = ""
		return
	}
	values := make(map[*node.QueueStatus]float64, len(found))
	for i, value := range columns[i].values(w, found) {
		values[found[i]] = value
	}
	slices.SortStableFunc(found, func(a, b *node.QueueStatus) int { return cmp.Compare(values[b], values[a]) })
}

// With is the address of this list with another value of a parameter. Unless that is the page, it begins at its first one.
func (l *queueList) With(name string, value any) template.URL {
	q := url.Values{"find": {l.Find}, "sort": {l.Sort}}
	q.Set(name, fmt.Sprint(value))
	maps.DeleteFunc(q, func(_ string, values []string) bool { return values[0] == "" })
	return template.URL("?" + q.Encode())
}

// From is the number of the first row among those that match.
func (l *queueList) From() int { return l.First + 1 }

// Page is the number of the page that is so many behind this one, 0 if there is none.
func (l *queueList) Page(behind int) int {
	first := l.First + behind*rowsPerPage
	if first < 0 || first >= l.Matches {
		return 0
	}
	return first/rowsPerPage + 1
}

// backlogPath draws how many messages a queue had, in all states. One that was empty all the time has no line.
func backlogPath(samples []sample) string {
	var backlog []float64
	most := 0.0
	for _, s := range samples {
		n := float64(s.visible) + float64(s.inFlight) + float64(s.delayed)
		backlog, most = append(backlog, n), max(most, n)
	}
	if most == 0 {
		return ""
	}
	return path(backlog, most)
}

package clients

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"sqsd/node/topology"
	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// maxListed limits the clients of a report.
const maxListed = 1000

// replacement stands for bytes that are not UTF-8, which JSON cannot hold.
const replacement = "\uFFFD"

// Report lists clients, the busiest first. Its times are on the clock of the node that made it.
type Report struct {
	Now time.Time `json:"now"`
	// Since is the latest start of a node. Its earlier requests are unknown.
	Since   time.Time     `json:"since"`
	Polls   *Polls        `json:"polls,omitzero"` // only for a single queue
	Clients []Client      `json:"clients"`
	Omitted int           `json:"omitted,omitzero"` // clients beyond the limit
	Missing []MissingNode `json:"missingNodes,omitempty"`
}

// Polls describes the receives of a queue. Those that failed do not count.
type Polls struct {
	Waiting int       `json:"waiting"`
	Last    time.Time `json:"last,omitzero"`
	// KnownSince is the start of the period for which no poll is forgotten.
	KnownSince time.Time `json:"knownSince"`
}

// MissingNode is a node whose clients a report lacks.
type MissingNode struct {
	Node   topology.NodeID `json:"node"`
	Reason string          `json:"reason"`
}

// identity distinguishes clients. SDK and App are the client's own claims.
type identity struct {
	User    string `json:"user"`
	Address string `json:"address"`
	SDK     string `json:"sdk"`
	App     string `json:"app,omitempty"`
}

// Client is the activity of one client, summed over the nodes and the selected resources.
type Client struct {
	identity
	Producer    bool      `json:"producer"`
	Consumer    bool      `json:"consumer"`
	Rate        float64   `json:"rate"` // requests per second
	Requests    uint64    `json:"requests"`
	Errors      uint64    `json:"errors"`
	LastError   string    `json:"lastError,omitempty"` // the error code
	LastErrorAt time.Time `json:"lastErrorAt,omitzero"`
	Waiting     int       `json:"waitingPolls"`
	LastRequest time.Time `json:"lastRequest"`
	LastAction  string    `json:"lastAction"`
	LastName    string    `json:"lastName"` // of the last request's queue or topic
	Names       int       `json:"names"`    // the number of queues and topics that its requests have named
}

// Role says how the client uses messages.
func (c Client) Role() string {
	switch {
	case c.Producer && c.Consumer:
		return "both"
	case c.Producer:
		return "producer"
	case c.Consumer:
		return "consumer"
	}
	return "other"
}

// Software names the client's SDK and application.
func (c Client) Software() string {
	if c.App != "" {
		return c.SDK + " (" + c.App + ")"
	}
	return cmp.Or(c.SDK, "-")
}

func newReport(req *httpapi.ClientsRequest, all excerpt, missing []MissingNode, now time.Time) *Report {
	now = now.UTC()
	report := &Report{Now: now, Since: now.Add(-all.Uptime), Missing: missing}

	polls := &Polls{KnownSince: now.Add(-all.PollsKnown)}
	byClient := map[identity][]*record{}
	for i := range all.Records {
		r := &all.Records[i]
		polls.Waiting += r.Waiting
		if at := now.Add(-r.LastPoll); r.LastPoll != 0 && at.After(polls.Last) {
			polls.Last = at
		}
		if r.Last <= retention {
			id := identity{valid(r.User), valid(r.Address), valid(r.SDK), valid(r.App)}
			byClient[id] = append(byClient[id], r)
		}
	}
	if req.Queue != "" {
		report.Polls = polls
	}

	for id, records := range byClient {
		report.Clients = append(report.Clients, sum(id, records, now))
	}
	slices.SortFunc(report.Clients, func(a, b Client) int {
		return cmp.Or(cmp.Compare(b.Rate, a.Rate), b.LastRequest.Compare(a.LastRequest), cmp.Compare(a.User, b.User))
	})
	report.Limit(maxListed)
	return report
}

func valid(text string) string { return strings.ToValidUTF8(text, replacement) }

func sum(id identity, records []*record, now time.Time) Client {
	c := Client{identity: id}
	names := map[wire.Resource]bool{}
	var age time.Duration
	for _, r := range records {
		c.Producer = c.Producer || r.Produces
		c.Consumer = c.Consumer || r.Consumes
		c.Rate += r.Recent
		c.Requests += r.Requests
		c.Errors += r.Errors
		c.Waiting += r.Waiting
		age = max(age, r.First)

		if r.Resource.Name != "" {
			names[r.Resource] = true
		}
		if at := now.Add(-r.Last); at.After(c.LastRequest) {
			c.LastRequest = at
			c.LastAction = r.Action
			c.LastName = valid(r.Resource.Name)
		}
		if at := now.Add(-r.LastFailure); r.LastFailure != 0 && at.After(c.LastErrorAt) {
			c.LastErrorAt = at
			c.LastError = r.Failure
		}
	}

	c.Rate /= min(max(age, time.Second), rateWindow).Seconds() // a new client has not had a whole window
	c.Names = len(names)
	return c
}

// Limit omits all but the first n clients.
func (r *Report) Limit(n int) {
	if len(r.Clients) > n {
		r.Omitted += len(r.Clients) - n
		r.Clients = r.Clients[:n]
	}
}

// Summary says when a queue was last polled, or else what period the report covers. span formats a duration.
func (r *Report) Summary(span func(time.Duration) string) string {
	isComplete := r.Omitted == 0 && len(r.Missing) == 0
	if r.Polls != nil && isComplete && !slices.ContainsFunc(r.Clients, func(c Client) bool { return c.Producer }) {
		return r.coverage(span) + " No client sends to it: for a topic's copies or dead letters, list the clients of their source, " +
			"which sqsd queue show names."
	}
	return r.coverage(span)
}

func (r *Report) coverage(span func(time.Duration) string) string {
	p := r.Polls
	where := ""
	if len(r.Missing) > 0 {
		where = " at the nodes that responded"
	}

	switch covered := r.Now.Sub(r.Since); {
	case p == nil && covered < retention:
		return fmt.Sprintf("A node started %s ago, and its earlier clients are unknown.", span(covered))
	case p == nil:
		return fmt.Sprintf("The records cover the last %s.", span(retention))
	case p.Waiting > 0:
		return fmt.Sprintf("This queue has %s%s.", english.Plural(p.Waiting, "waiting poll", ""), where)
	case !p.Last.Before(p.KnownSince):
		return fmt.Sprintf("The last poll%s was %s ago.", where, span(r.Now.Sub(p.Last)))
	}
	return fmt.Sprintf("Nobody has polled this queue%s for at least %s, which is as far back as the records go.", where,
		span(r.Now.Sub(p.KnownSince)))
}

// String says why a node's clients are missing.
func (m MissingNode) String() string {
	return fmt.Sprintf("the clients of node %d are missing: %s", m.Node, m.Reason)
}

package admin

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/cmd/sqsd/internal/cluster/gather"
	"sqsd/cmd/sqsd/internal/host"
	"sqsd/node"
	"sqsd/wire"
)

// Status is the body of /status: how the cluster is, as far as the node that was asked can find out.
type Status struct {
	Node  node.NodeID  `json:"node"` // the one that was asked
	Nodes []NodeStatus `json:"nodes"`
	// Shards is how many there are, Leaderless are those without a leader, and Unknown those of which no node that can be reached knows
	// anything.
	Shards     int            `json:"shards"`
	Leaderless []node.ShardID `json:"withoutLeader"`
	Unknown    []node.ShardID `json:"unknown,omitempty"`
	// Full are those that take no messages, because too few disks have room.
	Full     []node.ShardID `json:"withoutRoom,omitempty"`
	Removed  int            `json:"removed,omitzero"` // shards that the node was removed from, if those are all
	Queues   int            `json:"queues"`
	ToMove   int            `json:"queuesToMove,omitzero"` // of them, those that are to go to new shards
	Visible  int            `json:"visible"`               // messages, here and below
	InFlight int            `json:"inFlight"`
	Delayed  int            `json:"delayed"`
	// All are the shards that are known.
	All []host.Total `json:"-"`
}

// NodeStatus is how one node is.
type NodeStatus struct {
	ID    node.NodeID `json:"id"`
	Leads int         `json:"leads"` // shards
	Votes int         `json:"votes"` // in so many shards
	// Away is since when the node that was asked has not reached this one; absent if it does.
	Away time.Time `json:"unreachableSince,omitzero"`
	// Problem is why this one is not reached, or has not answered; CertificateExpired is since when, if it is for that.
	Problem            string    `json:"problem,omitempty"`
	CertificateExpired time.Time `json:"certificateExpired,omitzero"`
	// Report is absent if the node has not answered.
	Report *Report `json:"report,omitempty"`
}

// Queue is a queue in the body of /queues.
type Queue struct {
	Name     string `json:"name"`
	Visible  int    `json:"visible"`
	InFlight int    `json:"inFlight"`
	Delayed  int    `json:"delayed"`
	Received uint64 `json:"received"` // how often messages were received so far
	// Age is that of the oldest message, and Retention how old messages get, both in seconds.
	Age             float64 `json:"oldestMessageAgeSeconds"`
	Retention       float64 `json:"retentionSeconds"`
	DeadLetterQueue string  `json:"deadLetterQueue,omitempty"`
	// PolicyFault is why its access policy does not do what it seems to.
	PolicyFault string `json:"policyFault,omitempty"`
}

// MaxQueues bounds the queues in the body of /queues.
const MaxQueues = 10_000

// Status finds out how the cluster is.
func (o *Operator) Status(ctx context.Context) (now Status, err error) {
	own, err := o.node.Host.Status()
	if err != nil {
		return now, err
	}
	standing := o.node.Members.Known(own)
	var there []node.NodeID
	for _, n := range standing.Nodes {
		if n.ID != o.node.ID && n.Away.IsZero() {
			there = append(there, n.ID)
		}
	}
	var reports map[node.NodeID]Report
	var failures map[node.NodeID]error
	var asking sync.WaitGroup
	asking.Go(func() { reports, failures = o.survey(ctx, there) })
	totals, err := o.node.Survey.Totals(ctx)
	asking.Wait()
	missing, some := errors.AsType[*gather.Missing](err)
	if err != nil && !some {
		return now, err
	}
	now = Status{Node: o.node.ID, Shards: len(own), Leaderless: []node.ShardID{}, All: totals}
	if standing.Removed == len(own) {
		now.Removed = standing.Removed
	}
	if some {
		now.Unknown = missing.Shards
	}
	leads, votes, members := map[node.NodeID]int{}, map[node.NodeID]int{}, []node.NodeID{o.node.ID}
	for _, t := range totals {
		now.Queues, now.ToMove = now.Queues+t.Queues, now.ToMove+t.ToMove
		now.Visible, now.InFlight, now.Delayed = now.Visible+t.Sum.Visible, now.InFlight+t.Sum.InFlight, now.Delayed+t.Sum.Delayed
		leads[t.Leader]++
		if t.Leader == 0 {
			now.Leaderless = append(now.Leaderless, t.Shard)
		}
		for _, id := range t.Members.Voters {
			votes[id]++
		}
		members = slices.Concat(members, t.Members.Voters, t.Members.Learners)
	}
	for _, n := range standing.Nodes { // also those without a shard
		members = append(members, n.ID)
	}
	slices.Sort(members)
	members = slices.Compact(members)
	reports[o.node.ID] = o.report(own)
	for _, id := range members {
		n := NodeStatus{ID: id, Leads: leads[id], Votes: votes[id], Away: o.node.Peers.Away(id)}
		if r, ok := reports[id]; ok {
			n.Report = &r
		} else {
			n.explain(cmp.Or(failures[id], o.node.Peers.Failure(id)))
		}
		now.Nodes = append(now.Nodes, n)
	}
	for _, t := range totals {
		if isFull(t.Members.Voters, reports) {
			now.Full = append(now.Full, t.Shard)
		}
	}
	return now, nil
}

// isFull says whether a shard takes no messages, because too few of its voters are known to have room.
func isFull(voters []node.NodeID, reports map[node.NodeID]Report) bool {
	roomy, short := 0, 0
	for _, id := range voters {
		switch r, ok := reports[id]; {
		case ok && r.DiskShort:
			short++
		case ok:
			roomy++
		}
	}
	return short > 0 && roomy <= len(voters)/2
}

// explain notes why a node has not answered.
func (n *NodeStatus) explain(failure error) {
	if failure == nil {
		return
	}
	n.Problem = failure.Error()
	if expired, ok := errors.AsType[*certs.Expired](failure); ok {
		n.CertificateExpired = expired.At()
	}
}

// queues lists what queues hold.
func (o *Operator) queues(r *http.Request) ([]Queue, error) {
	all, err := o.node.Survey.Queues(r.Context(), MaxQueues, true)
	list, now := []Queue{}, time.Now()
	for _, q := range all {
		list = append(list, Queue{
			Name: q.Name, Visible: q.Visible, InFlight: q.InFlight, Delayed: q.Delayed, Received: q.Received,
			Age: ageOf(&q, now).Seconds(), Retention: (time.Duration(q.Retention) * time.Millisecond).Seconds(),
			DeadLetterQueue: q.DeadLetterQueue, PolicyFault: o.node.Gate.PolicyFault(q.Name, q.Policy),
		})
	}
	return list, err
}

// answer answers with what a function finds out, as JSON, or with the reason why it could not.
func answer[T any](find func(*http.Request) (T, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		found, err := find(r)
		if refused, ok := errors.AsType[*wire.Error](err); ok {
			http.Error(w, refused.Text, refused.Code.Status())
			return
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		writeJSON(w, found)
	}
}

// param returns a query parameter, which clients may also send under the name that it had in an earlier release.
func param(r *http.Request, name, older string) string {
	return cmp.Or(r.FormValue(name), r.FormValue(older))
}

func writeJSON(w http.ResponseWriter, found any) {
	w.Header().Set("Content-Type", "application/json")
	json.MarshalWrite(w, found)
}

package admin

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/certs"
	"sqsd/node/control/gather"
	"sqsd/node/control/health"
	"sqsd/node/control/membership"
	"sqsd/node/daemon"
	"sqsd/node/host"
	"sqsd/node/queue"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Status gathers the state of the cluster from all reachable nodes.
type Status struct {
	Node  topology.NodeID `json:"node"` // the responding node
	Nodes []NodeStatus    `json:"nodes"`
	// Shards is the number of shards. Leaderless lists shards without a leader, and Unknown lists shards with no reachable replica.
	Shards     int                `json:"shards"`
	Leaderless []topology.ShardID `json:"withoutLeader"`
	Unknown    []topology.ShardID `json:"unknown,omitempty"`
	// LowDisk lists the shards that reject sends because no quorum of their voters has enough disk space.
	LowDisk []topology.ShardID `json:"withoutRoom,omitempty"`
	Removed int                `json:"removed,omitzero"` // equal to Shards if the node was removed from the cluster
	Queues  int                `json:"queues"`
	ToMove  int                `json:"queuesToMove,omitzero"` // queues left to move in a shard split
	// Splitting is true until the node registry records that every added shard has all its queues. ToMove can be 0 meanwhile.
	Splitting bool `json:"splitting,omitzero"`
	// BytesToMove estimates their size, and BytesCopied is how much has been copied of those that are moving now.
	BytesToMove uint64 `json:"bytesToMove,omitzero"`
	BytesCopied uint64 `json:"bytesCopied,omitzero"`
	Visible     int    `json:"visible"` // messages, here and below
	InFlight    int    `json:"inFlight"`
	InBackoff   int    `json:"inBackoff,omitzero"` // a part of InFlight
	Delayed     int    `json:"delayed"`
	Topics      int    `json:"topics,omitzero"`
	Quotas      int    `json:"quotas,omitzero"`
	// Backlogs lists the shards whose topics have messages that have not reached their queues yet.
	Backlogs []Backlog `json:"deliveryBacklogs,omitempty"`
	// Namespaces lists the accounts and regions that the shards use. There are several only during a change.
	Namespaces []queue.Namespace `json:"namespaces,omitempty"`
	// ShardList has every shard, by ID.
	ShardList     []ShardStatus `json:"shardList,omitempty"`
	InitialShards int           `json:"initialShards,omitzero"`
	TargetShards  int           `json:"targetShards,omitzero"` // set while splits have yet to add shards
	// Health is the verdict from which the states of the shards and of the control group follow.
	Health *health.Verdict `json:"health,omitzero"`
	// CatchUps lists the replicas that are far behind their leaders.
	CatchUps []health.CatchUp `json:"catchUps,omitempty"`
	// ControlGroup is absent while shard 0 stores the node registry.
	ControlGroup *ControlStatus `json:"controlGroup,omitzero"`
	// LeaderZones is the cluster's --leader-zone.
	LeaderZones []string `json:"leaderZones,omitempty"`
	// NamesHidden is set if the reader may not see the names of all queues and topics, so the nodes' reports omit them.
	NamesHidden bool `json:"namesHidden,omitzero"`
	// All has the totals of every reachable shard.
	All []host.Total `json:"-"`
}

// NodeStatus is the state of one node.
type NodeStatus struct {
	ID    topology.NodeID `json:"id"`
	Zone  string          `json:"zone,omitempty"`
	Leads int             `json:"leads"` // number of shards that it leads
	Votes int             `json:"votes"` // number of shards in which it is a voter
	// UnreachableSince is when the responding node lost contact with this node, or zero if this node is reachable.
	UnreachableSince time.Time `json:"unreachableSince,omitzero"`
	// Problem is why this node is unreachable or did not respond. If the cause is an expired certificate, CertificateExpired is its expiry.
	Problem            string    `json:"problem,omitempty"`
	CertificateExpired time.Time `json:"certificateExpired,omitzero"`
	// Slow is "process", "disk" or "network" while the node avoids leadership because that is much slower than on its peers.
	Slow string `json:"slow,omitempty"`
	// FormerID is set if a later node has its address, as after a disk replacement.
	FormerID bool `json:"formerId,omitzero"`
	// SafeToStop means that stopping this node alone costs no quorum.
	SafeToStop bool `json:"safeToStop,omitzero"`
	// Report is nil if the node did not respond.
	Report *Report `json:"report,omitempty"`
}

// Machine returns the machine that the node has reported, or "".
func (n NodeStatus) Machine() string {
	if n.Report == nil {
		return ""
	}
	return n.Report.Machine
}

// Queue is a queue in the body of /queues.
type Queue struct {
	Name     string           `json:"name"`
	Shard    topology.ShardID `json:"shard"`
	Visible  int              `json:"visible"`
	InFlight int              `json:"inFlight"`
	Delayed  int              `json:"delayed"`
	Received uint64           `json:"received"` // total receives so far
	// Age is the age of the oldest message, and Retention is the retention period, both in seconds.
	Age             float64 `json:"oldestMessageAgeSeconds"`
	Retention       float64 `json:"retentionSeconds"`
	DeadLetterQueue string  `json:"deadLetterQueue,omitempty"`
	MaxReceives     int     `json:"maxReceives,omitzero"`
	// PolicyFault explains why the queue's access policy does not work as written.
	PolicyFault string `json:"policyFault,omitempty"`
	// Bytes is the size of the messages. MaxBytes is their limit, or 0.
	Bytes    uint64 `json:"bytes,omitzero"`
	MaxBytes uint64 `json:"maxBytes,omitzero"`
	Pause    `json:",inline"`
	Delivery `json:",inline"`
	Kept     Kept `json:",inline"`
	// TagFaults is the result of [TagFaults].
	TagFaults map[string]string `json:"tagFaults,omitempty"`
	// UnknownTag is the first tag that looks like a setting, but is not.
	UnknownTag string `json:"unknownTag,omitempty"`
}

// MaxQueues is the default limit on the queues in the body of /queues.
const MaxQueues = 10_000

// Status gathers the cluster's status.
func (o *Server) Status(ctx context.Context) (now Status, err error) {
	own, err := o.node.Host.Status()
	if err != nil {
		return now, err
	}

	standing := o.node.Members.LocalStatus(own)
	var survey *health.Survey
	var asking sync.WaitGroup
	asking.Go(func() { survey = o.node.Survey(ctx) })
	totals, err := o.node.Gather.Totals(ctx)
	asking.Wait()
	missing, some := errors.AsType[*gather.PartialError](err)
	if err != nil && !some {
		return now, err
	}

	now = Status{Node: o.node.ID, Shards: len(own), Health: survey.Verdict(), Namespaces: host.Namespaces(totals), All: totals}
	now.InitialShards = o.node.Host.InitialShards()
	now.TargetShards = standing.TargetShards
	now.LeaderZones = o.node.Settings.View().LeaderZones
	now.Quotas = len(o.node.Meter.Totals())
	now.Removed = standing.Removed
	if some {
		now.Unknown = missing.Shards
	}

	for _, t := range totals {
		now.addTotal(&t)
	}

	reports := o.addNodes(&now, standing.Nodes, survey, totals)
	for _, t := range totals {
		if isFull(t.Members.Voters, reports) {
			now.LowDisk = append(now.LowDisk, t.Shard)
		}
	}

	now.markSlowNodes()
	now.Splitting = len(now.Health.Of(health.Splitting)) > 0
	now.addGroups(survey, totals)
	return now, nil
}

// statusFor returns what the client of a request may see of the cluster's status.
func (o *Server) statusFor(r *http.Request) (Status, error) {
	now, err := o.Status(r.Context())
	if !o.node.maySeeNames(r) {
		now = now.WithoutNames()
	}
	return now, err
}

// WithoutNames returns a copy that names no queue or topic.
func (s Status) WithoutNames() Status {
	s.NamesHidden = true
	s.Nodes = slices.Clone(s.Nodes)
	for i, n := range s.Nodes {
		if n.Report != nil {
			s.Nodes[i].Report = n.Report.withoutNames()
		}
	}
	return s
}

// addTotal adds what a shard reports to the cluster's status.
func (s *Status) addTotal(t *host.Total) {
	s.Queues += t.Queues
	s.ToMove += t.ToMove
	s.BytesToMove += t.BytesToMove
	s.BytesCopied += t.BytesCopied

	s.Visible += t.Sum.Visible
	s.InFlight += t.Sum.InFlight
	s.Delayed += t.Sum.Delayed
	s.InBackoff += t.Sum.InBackoff
	s.addTopics(&t.Status)
}

// addNodes describes this node, the known ones and the members of all shards. It returns the reports of those that have responded.
func (o *Server) addNodes(
	now *Status, known []membership.MemberStatus, survey *health.Survey, totals []host.Total,
) map[topology.NodeID]Report {
	leads := map[topology.NodeID]int{}
	votes := map[topology.NodeID]int{}
	members := []topology.NodeID{o.node.ID}
	for _, t := range totals {
		leads[t.Leader]++
		for _, id := range t.Members.Voters {
			votes[id]++
		}
		members = slices.Concat(members, t.Members.Voters, t.Members.Learners)
	}

	listed := map[topology.NodeID]membership.MemberStatus{}
	for _, n := range known { // including nodes without a shard
		members = append(members, n.ID)
		listed[n.ID] = n
	}
	slices.Sort(members)
	members = slices.Compact(members)

	reports := map[topology.NodeID]Report{}
	for _, id := range members {
		n := NodeStatus{ID: id, Zone: listed[id].Zone, FormerID: listed[id].FormerID, Leads: leads[id], Votes: votes[id]}
		n.UnreachableSince = o.node.Members.UnreachableSince(id)
		stop, _ := survey.SafeToStop(id) // not safe for a node that it does not know
		n.SafeToStop = stop.Safe
		switch r := (Report{}); {
		case json.Unmarshal(survey.Details(id), &r) == nil:
			n.Report = &r
			reports[id] = r
		case n.UnreachableSince.IsZero():
			n.Problem = "no report within " + daemon.ReportTimeout.String()
		default:
			n.explain(o.node.Transport.Failure(id))
		}
		now.Nodes = append(now.Nodes, n)
	}
	return reports
}

// isFull reports whether a shard rejects sends because no quorum of its voters is known to have enough disk space.
func isFull(voters []topology.NodeID, reports map[topology.NodeID]Report) bool {
	ample, short := 0, 0
	for _, id := range voters {
		switch r, ok := reports[id]; {
		case ok && r.LowDisk:
			short++
		case ok:
			ample++
		}
	}
	return short > 0 && ample < topology.Quorum(len(voters))
}

// explain records why a node did not respond.
func (n *NodeStatus) explain(failure error) {
	if failure == nil {
		return
	}
	n.Problem = failure.Error()
	if expired, ok := errors.AsType[*certs.ExpiredError](failure); ok {
		n.CertificateExpired = expired.At()
	}
}

// HandleQueues registers the routes that list the queues.
func (n *Node) HandleQueues(mux *http.ServeMux, catalog Catalog) {
	mux.Handle("GET /queues", n.listing(jsonHandler(func(r *http.Request) ([]Queue, error) { return n.queues(r, catalog) })))
	summarize := func(r *http.Request) (QueueSummary, error) { return n.summarize(r, catalog) }
	mux.Handle("GET /queues/summary", n.listing(jsonHandler(summarize)))
}

// queues lists the queues with their message counts. It fails if a shard has no reachable replica, unless the request has partial=true.
// With ages=false it does not look for the oldest messages, which can take disk reads. Nor does it if name selects queues.
func (n *Node) queues(r *http.Request, catalog Catalog) ([]Queue, error) {
	limit, err := strconv.Atoi(cmp.Or(r.FormValue("limit"), strconv.Itoa(MaxQueues)))
	if err != nil || limit < 1 {
		return nil, wire.Errorf(wire.InvalidParameterValue, "limit is %q, but must be a positive integer", r.FormValue("limit"))
	}

	var all []replica.QueueStatus
	if names := r.Form["name"]; len(names) > 0 {
		all, err = catalog.NamedQueues(r.Context(), names)
		all = all[:min(len(all), limit)]
	} else {
		all, err = catalog.Queues(r.Context(), limit, r.FormValue("ages") != "false")
	}
	if r.FormValue("partial") == "true" {
		err = unlessPartial(err)
	}
	return n.describeQueues(all), err
}

// Queues lists the queues of the reachable shards.
func (n *Node) Queues(ctx context.Context) ([]Queue, error) {
	all, err := n.Gather.Queues(ctx, math.MaxInt, true)
	return n.describeQueues(all), unlessPartial(err)
}

func (n *Node) describeQueues(all []replica.QueueStatus) []Queue {
	list := []Queue{}
	now := n.Now()
	for i := range all {
		list = append(list, n.describe(&all[i], now))
	}
	return list
}

// Now returns the time on the clock of the queues, which tests can advance.
func (n *Node) Now() time.Time {
	if n.Test != nil {
		return time.UnixMilli(int64(n.Test.Now()))
	}
	return n.Daemon.Now()
}

func (n *Node) describe(q *replica.QueueStatus, now time.Time) Queue {
	limit, _ := wire.SizeLimit(q.SizeLimit, n.MaxQueueBytes())
	pause := PauseOf(q, now)
	return Queue{
		Bytes: q.Bytes, MaxBytes: limit, Kept: keptOf(q, now),
		Name: q.Name, Shard: q.Shard, Visible: q.Visible, InFlight: q.InFlight, Delayed: q.Delayed, Received: q.Received,
		Age: ageOf(q, now).Seconds(), Retention: retentionOf(q).Seconds(),
		DeadLetterQueue: q.DeadLetterQueue, PolicyFault: n.Authorizer.PolicyWarning(wire.Queue(q.Name), q.Policy),
		Pause: pause, Delivery: DeliveryOf(q, pause.Paused), MaxReceives: q.MaxReceives,
		TagFaults: TagFaults(q), UnknownTag: q.UnknownTag,
	}
}

// jsonHandler responds with the result of find as JSON, or with its error as text.
func jsonHandler[T any](find func(*http.Request) (T, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		found, err := find(r)
		if rejected, ok := errors.AsType[*wire.Error](err); ok {
			http.Error(w, rejected.Text, rejected.Code.Status())
			return
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		writeJSON(w, found)
	}
}

func writeJSON(w http.ResponseWriter, found any) {
	w.Header().Set("Content-Type", "application/json")
	json.MarshalWrite(w, found)
}

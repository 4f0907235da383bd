package health

import (
	"context"

	"sqsd/node"
	"sqsd/node/controller"
	"sqsd/node/host"
	"sqsd/node/internal/survey"
	"sqsd/node/internal/verdict"
	"sqsd/node/task"
)

// Releases up to 0.5.0 have exported this way to supply a survey's evidence. The server does not use it.

// Node is one node's evidence.
type Node struct {
	Report
	LowDisk bool
	// Partial means that some of the remaining fields are missing, because a query failed or the node runs release 0.1.0.
	Partial bool
	Format  node.Format           // the newest that it supports; 0 for release 0.2.0
	Reaches []node.NodeID         // nil for release 0.2.0
	Shards  []host.Total          // its replicas, in order
	Control *controller.ShardView // its replica of the control group, if any
}

// Source gives a survey access to the cluster.
type Source struct {
	Self          node.NodeID
	InitialShards int
	Runtime       task.Runtime
	// Known returns the nodes that have an address.
	Known func() []node.NodeID
	// Query returns a node's evidence, or nil if it does not respond in time. Afterwards, Registry is at least as new as that node's.
	Query    func(context.Context, node.NodeID) *Node
	Registry func() *controller.Registry
}

func (from Source) collector() survey.Collector {
	local := func() survey.Local {
		l := survey.Local{Self: from.Self, InitialShards: from.InitialShards, Registry: from.Registry(), Known: map[node.NodeID]string{}}
		for _, id := range append(from.Known(), from.Self) {
			l.Known[id] = ""
		}
		l.Reached = l.Known.IDs()
		return l
	}

	return survey.Collector{Runtime: from.Runtime, Local: local, Query: func(ctx context.Context, id node.NodeID) *survey.Report {
		n := from.Query(ctx, id)
		if n == nil {
			return nil
		}

		r := &survey.Report{Format: n.Format, LowDisk: n.LowDisk, Reaches: n.Reaches, Control: n.Control, Condition: survey.Condition(n.Report)}
		r.Shards = survey.ReplicasOf(id, n.Shards)
		r.Incomplete = n.Partial
		return r
	}}
}

// Collect surveys the cluster.
func Collect(ctx context.Context, from Source) *Survey {
	return Of(from.collector().Settle(ctx), from.Runtime.Now())
}

// Startup follows a node from its start until a rollout may stop the next node.
type Startup struct{ gate verdict.Gate }

// NewStartup returns the Startup of the node from.Self, which may have rejoined under a new ID.
func NewStartup(from Source, formerIDs ...node.NodeID) *Startup {
	return &Startup{verdict.Gate{Collector: from.collector(), Start: verdict.Start{Former: formerIDs}}}
}

// ObserveDisk records the node's disk space, and whether it is leaving in order to rejoin with an empty disk. It must precede each Check.
func (u *Startup) ObserveDisk(space node.Space, leaving bool) { u.gate.ObserveDisk(space, leaving) }

// Reset forgets the previous check, so that the next one tolerates no lag.
func (u *Startup) Reset() { u.gate.Reset() }

// FoundOutage reports whether no shard had a quorum in the latest survey.
func (u *Startup) FoundOutage() bool { return u.gate.Outage }

// Check surveys the cluster once, and describes what the rollout waits for, or returns "".
func (u *Startup) Check(ctx context.Context) (pending string, mayProgress bool) {
	h := u.gate.Check(ctx)
	return h.Reason, h.Active
}

package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/control/survey"
	"sqsd/node/topology"
	"sqsd/wire"
)

// Verdict says whether a cluster is healthy: fully replicated and caught up, with no operation pending and no recent loss of messages. It
// is part of the admin API.
type Verdict struct {
	Healthy  bool      `json:"healthy"`
	Problems []Problem `json:"problems"`
}

// Problem is one reason why a cluster is not healthy.
type Problem struct {
	Kind   Kind               `json:"kind"`
	Shards []topology.ShardID `json:"shards,omitempty"` // may include the control group
	Nodes  []topology.NodeID  `json:"nodes,omitempty"`
	Detail string             `json:"detail,omitempty"`
	// WaitsFor is set if the kind is RepairWaits.
	WaitsFor Wait `json:"waitsFor,omitempty"`
}

// Kind classifies a problem.
type Kind string

// The kinds of problems.
const (
	Minority     Kind = "minority"     // most nodes do not respond, so this one may be cut off
	Unreachable  Kind = "unreachable"  // a node does not respond
	Unverified   Kind = "unverified"   // a node has not reported its replicas
	Disconnected Kind = "disconnected" // two nodes that respond do not reach each other
	LowDisk      Kind = "low-disk"

	DiskStalled       Kind = "disk-stalled"       // a node's disk does not respond
	TiedSettings      Kind = "tied-settings"      // see Report.Tied
	LacksKey          Kind = "lacks-key"          // see Report.LacksKey
	AwaitsTime        Kind = "awaits-time"        // a node has not confirmed the time, or its shards wait for the clocks to agree
	AwaitsRevocations Kind = "awaits-revocations" // see Report.AwaitsRevocations
	AwaitsUpgrade     Kind = "awaits-upgrade"     // see Report.AwaitUpgrade

	NoReplica       Kind = "no-replica" // no replica of a group responds
	NoQuorum        Kind = "no-quorum"
	Blocked         Kind = "blocked"  // a group's quorum needs voters that respond, but have a stalled disk or tied settings
	Electing        Kind = "electing" // a group has a quorum, but no leader that serves
	UnderReplicated Kind = "under-replicated"
	Lagging         Kind = "lagging"
	TooFewNodes     Kind = "too-few-nodes"
	RepairWaits     Kind = "repair-waits" // explains each UnderReplicated and NoQuorum

	AwaitsImport Kind = "awaits-import"
	Recovering   Kind = "recovering" // a recovery has fenced nodes, but is not complete
	Rebalancing  Kind = "rebalancing"
	Splitting    Kind = "splitting"
	Upgrading    Kind = "upgrading" // shards are not in this binary's format
	Joining      Kind = "joining"
	Rejoining    Kind = "rejoining"
	Leaving      Kind = "leaving"
	Removed      Kind = "removed" // a removed node still runs, and no group has it
	Drained      Kind = "drained"
	Stopping     Kind = "stopping"
	KeepsData    Kind = "keeps-data" // see Report.Kept

	DroppedCopies   Kind = "dropped-copies"   // of published messages, within RecentDrop
	DroppedMessages Kind = "dropped-messages" // see Report.Dropped
)

// Disruptive has the kinds of problems that can fail requests. If requests keep failing because of a node or a shard, the verdict has
// one of them. Quotas, size limits and denials are no problems of the cluster.
var Disruptive = []Kind{
	Minority, Unreachable, Unverified, Disconnected, LowDisk,
	DiskStalled, TiedSettings, LacksKey, AwaitsTime, AwaitsRevocations, AwaitsUpgrade,
	NoReplica, NoQuorum, Blocked, Electing, AwaitsImport, Recovering,
}

// RecentDrop is how long a dropped copy of a published message counts as a problem.
const RecentDrop = time.Hour

// Verdict decides whether the cluster is healthy.
func (s *Survey) Verdict() *Verdict {
	v := &Verdict{}
	s.checkConnections(v)
	s.checkReplication(v)
	s.checkReports(v)
	s.checkRegistry(v)
	s.checkShards(v)
	v.Healthy = len(v.Problems) == 0
	return v
}

// Of returns the problems of some kinds.
func (v *Verdict) Of(kinds ...Kind) []Problem {
	return slices.DeleteFunc(slices.Clone(v.Problems), func(p Problem) bool { return !slices.Contains(kinds, p.Kind) })
}

// Shards returns the groups that have problems of some kinds, in order.
func (v *Verdict) Shards(kinds ...Kind) (ids []topology.ShardID) {
	for _, p := range v.Of(kinds...) {
		ids = append(ids, p.Shards...)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func (v *Verdict) addIf(found bool, kind Kind, detail string, nodes ...topology.NodeID) {
	if found {
		v.Problems = append(v.Problems, Problem{Kind: kind, Nodes: nodes, Detail: detail})
	}
}

// addGroup adds a group's problem, or merges it with the same problem of other groups.
func (v *Verdict) addGroup(g *survey.Group, kind Kind, detail string, nodes ...topology.NodeID) {
	v.merge(g, Problem{Kind: kind, Nodes: nodes, Detail: detail})
}

func (v *Verdict) merge(g *survey.Group, next Problem) {
	for i, p := range v.Problems {
		if p.Kind == next.Kind && p.Detail == next.Detail && slices.Equal(p.Nodes, next.Nodes) {
			v.Problems[i].Shards = append(p.Shards, g.Shard)
			return
		}
	}
	next.Shards = []topology.ShardID{g.Shard}
	v.Problems = append(v.Problems, next)
}

func (s *Survey) checkConnections(v *Verdict) {
	up := survey.Filter(s.view.Members, s.view.Responds)
	down := s.view.Absent(s.view.Members)
	expected := len(s.view.Expected())
	v.addIf(expected-len(up) >= topology.Quorum(expected), Minority, fmt.Sprintf("%d of %d nodes", len(up), expected), up...)

	for _, id := range down {
		isFormerID := s.view.HasSuccessor(id) && s.placement.ReplicaCount(id) == 0 // its removal is automatic
		v.addIf(!isFormerID, Unreachable, "", id)
	}
	for i, id := range up {
		for _, other := range up[:i] {
			v.addIf(!s.view.AreConnected(id, other), Disconnected, "", other, id)
		}
	}
}

func (s *Survey) checkReports(v *Verdict) {
	var fenced []topology.NodeID
	for _, id := range s.view.Responders {
		n := s.view.Reports[id]
		v.addIf(n.Incomplete, Unverified, "", id)
		v.addIf(n.LowDisk, LowDisk, "", id)
		v.addIf(n.DiskStall > 0, DiskStalled, fmt.Sprintf("no response for %.1f s", n.DiskStall), id)
		v.addIf(len(n.Tied) > 0, TiedSettings, strings.Join(n.Tied, ", "), id)
		v.addIf(n.LacksKey, LacksKey, "", id)
		v.addIf(n.AwaitsTime || n.ClockDispute > 0, AwaitsTime, "", id)
		v.addIf(n.AwaitsRevocations, AwaitsRevocations, "", id)
		v.addIf(len(n.AwaitUpgrade) > 0, AwaitsUpgrade, "", id)

		v.addIf(n.Stopping, Stopping, "", id)
		v.addIf(n.Drained && !n.Stopping, Drained, "", id)
		v.addIf(n.Rejoining, Rejoining, "", id)
		v.addIf(n.Dropped > 0, DroppedMessages, fmt.Sprint(n.Dropped), id)
		for _, name := range n.Kept {
			v.addIf(true, KeepsData, name, id)
		}
		fenced = survey.Union(fenced, n.Fenced)
	}

	unrecorded := survey.Filter(fenced, func(id topology.NodeID) bool { return !slices.Contains(s.view.Registry.Lost(), id) })
	v.addIf(len(unrecorded) > 0, Recovering, "already fenced", unrecorded...)
}

func (s *Survey) checkRegistry(v *Verdict) {
	r := s.view.Registry
	for _, n := range r.Nodes {
		left := s.placement.ReplicaCount(n.ID)
		switch {
		case n.State == controller.Removed && left > 0: // a group may need its vote in order to leave it
			v.addIf(s.view.Responds(n.ID), Rebalancing, fmt.Sprintf("it was removed, but keep it running; replicas left: %d", left), n.ID)
		case n.State == controller.Removed:
			v.addIf(s.view.Responds(n.ID), Removed, "", n.ID)
		case n.State == controller.Leaving:
			v.addIf(true, Leaving, fmt.Sprintf("replicas left: %d", left), n.ID)
		case !n.Started && !s.view.Responds(n.ID):
			v.addIf(true, Joining, "it has an ID, but has not started at "+n.Address, n.ID)
		case s.view.Responds(n.ID): // else it is unreachable, and waiting would not help
			v.addIf(!n.Replicated, Joining, "it waits for its replicas", n.ID)
		}
	}

	v.addIf(r.MissingNodes() > 0, TooFewNodes, fmt.Sprintf("it needs %d more", r.MissingNodes()))
	done, wanted := max(s.view.InitialShards, r.Settled), max(r.Shards, len(s.view.Shards))
	v.addIf(done < wanted, Splitting, fmt.Sprintf("%d of %d shards are complete", done, wanted))
}

func (s *Survey) checkShards(v *Verdict) {
	older := survey.Filter(s.view.Members, func(id topology.NodeID) bool {
		return !s.view.Responds(id) || s.view.Reports[id].Format < codec.NewestFormat
	})

	for _, g := range s.view.Shards {
		if g.AwaitsImport {
			v.addGroup(g, AwaitsImport, "")
		}
		if len(g.Voters) > 0 && g.Format < codec.NewestFormat && !g.IsSplitTarget() {
			v.addGroup(g, Upgrading, fmt.Sprintf("format %d of %d", g.Format, codec.NewestFormat), older...)
		}

		var droppedAt wire.Time
		for _, id := range s.view.Responders {
			droppedAt = max(droppedAt, g.Replicas[id].DroppedAt)
		}
		if age := s.now.Sub(time.UnixMilli(int64(droppedAt))); droppedAt != 0 && age < RecentDrop {
			v.addGroup(g, DroppedCopies, fmt.Sprintf("most recently %v ago", max(age, 0).Round(time.Second)))
		}
	}
}

package health

import (
	"context"
	"maps"
	"slices"
	"time"

	"sqsd/node"
	"sqsd/node/controller"
	"sqsd/node/host"
	"sqsd/node/task"
)

// Report is what a node says about its own health. Nodes of different versions exchange it as JSON, so keys may be added but never changed.
type Report struct {
	// Dropped is the number of unreadable messages that the repair at startup dropped, as far as it is known.
	Dropped int `json:"messagesSetAside"`
	// Kept names the corrupt, diverged or quarantined data in the data directory that stays until an operator deletes it.
	Kept    []string `json:"kept,omitempty"`
	Drained bool     `json:"drained"` // it transfers all its leadership

	// Release 0.3.0 omits the remaining fields.
	Stopping  bool          `json:"stopping,omitzero"`
	Crowded   bool          `json:"noSpaceForSnapshot,omitzero"` // see node.Status
	Rejoining bool          `json:"rejoining,omitzero"`          // it is about to give up its data, or has yet to delete or keep it
	Fenced    []node.NodeID `json:"fenced,omitempty"`            // the nodes that it knows to be declared lost
	// MissingSpace has the groups that make it Crowded, each with the bytes of free disk space that its snapshot waits for.
	MissingSpace map[node.ShardID]uint64 `json:"diskBytesMissing,omitempty"`
	// Leaderless lists the groups of which it has a log, but follows no leader. Node.Shards omits a replica that is still replaying the
	// entry that made it a member.
	Leaderless []node.ShardID `json:"leaderless,omitempty"`
	// ReplaceAfter and Downtimes, both in seconds, decide when this node would replace its unreachable peers as the controller.
	ReplaceAfter float64                 `json:"replaceAfterSeconds,omitzero"`
	Downtimes    map[node.NodeID]float64 `json:"peerDowntimeSeconds,omitempty"`
	// ClockDispute is the disagreement between clocks for which a shard is waiting, and QueueTimeAhead the largest lead of a shard's queue
	// time over the clocks. Both are in seconds.
	ClockDispute   int64 `json:"clockDisputeSeconds,omitzero"`
	QueueTimeAhead int64 `json:"queueTimeAheadSeconds,omitzero"`
	// ExpiryHold is how many more seconds a shard holds expiry because the clock may be ahead.
	ExpiryHold int64 `json:"expiryHoldSeconds,omitzero"`
	// MinorityTime is set while no majority of the clocks has confirmed the time by which the node serves.
	MinorityTime bool `json:"minorityTime,omitzero"`
	// Starting means that the node has not caught up since its start, and is not ready.
	Starting bool `json:"starting,omitzero"`
	// Incomplete means that some replicas did not respond, so the report may omit problems.
	Incomplete bool `json:"incomplete,omitzero"`
}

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

// Survey is the evidence of all nodes that responded.
type Survey struct {
	self          node.NodeID
	initialShards int
	now           time.Time
	registry      *controller.Registry
	nodes         map[node.NodeID]*Node // those that responded
	members       []node.NodeID         // those that should have, in order
	view          *controller.ClusterView
	groups        []*group // the shards in order, and then the control group
}

// Under load, a follower is always a few entries behind its leader, and a leadership transfer leaves a moment without one. A survey
// therefore repeats its queries after pauses that double from firstPause, until it has run for catchUpTime.
const (
	firstPause  = 25 * time.Millisecond
	catchUpTime = 750 * time.Millisecond
)

// Collect surveys the cluster.
func Collect(ctx context.Context, from Source) *Survey {
	rt, targets := from.Runtime, map[node.ShardID]uint64{}
	s := from.survey(ctx, sorted(from.Known(), []node.NodeID{from.Self}), targets)
	for pause, until := firstPause, rt.Elapsed()+catchUpTime; s.isInFlux() && rt.Elapsed() < until; pause *= 2 {
		if task.Sleep(ctx, rt, pause) != nil {
			break
		}
		s = from.survey(ctx, s.responders(), targets)
	}
	return s
}

// survey queries some nodes once. targets has the log index that each group's replicas must have applied; survey adds the missing ones.
func (from Source) survey(ctx context.Context, ids []node.NodeID, targets map[node.ShardID]uint64) *Survey {
	responses, asking := make([]*Node, len(ids)), task.NewGroup(from.Runtime)
	for i, id := range ids {
		asking.Go(func() { responses[i] = from.Query(ctx, id) })
	}
	asking.Wait()
	s := &Survey{
		self: from.Self, initialShards: from.InitialShards, now: from.Runtime.Now(), registry: from.Registry(), nodes: map[node.NodeID]*Node{},
	}
	for i, n := range responses {
		if n != nil {
			s.nodes[ids[i]] = n
		}
	}
	s.findGroups(targets)
	s.findMembers(from.Known())
	return s
}

// findMembers lists the nodes that should respond. The registry alone is not enough: there may be none, and a group may still have a node
// that it lists as removed.
func (s *Survey) findMembers(known []node.NodeID) {
	all := slices.DeleteFunc(known, func(id node.NodeID) bool { return s.registry.Is(id, controller.Removed) })
	for _, n := range s.registry.Nodes {
		if n.Started && n.State != controller.Removed {
			all = append(all, n.ID)
		}
	}
	for _, g := range s.groups {
		all = append(append(all, g.Voters...), g.Learners...)
	}
	s.members = sorted(all, []node.NodeID{s.self})
}

// isInFlux reports whether a later survey may find a leader or a voter that this one has just missed.
func (s *Survey) isInFlux() bool {
	return slices.ContainsFunc(s.groups, func(g *group) bool { return !s.lacksQuorum(g) && len(s.lagging(g)) > 0 })
}

func (s *Survey) responders() []node.NodeID { return slices.Sorted(maps.Keys(s.nodes)) }

func (s *Survey) responds(id node.NodeID) bool { return s.nodes[id] != nil }

// silent returns those of some nodes that did not respond.
func (s *Survey) silent(ids []node.NodeID) []node.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), s.responds)
}

// areConnected reports whether neither of two responders has lost its connection to the other.
func (s *Survey) areConnected(a, b node.NodeID) bool {
	reaches := func(n *Node, id node.NodeID) bool { return n.Reaches == nil || slices.Contains(n.Reaches, id) }
	return reaches(s.nodes[a], b) && reaches(s.nodes[b], a)
}

func sorted(lists ...[]node.NodeID) []node.NodeID {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

func filter(ids []node.NodeID, keep func(node.NodeID) bool) []node.NodeID {
	return slices.DeleteFunc(slices.Clone(ids), func(id node.NodeID) bool { return !keep(id) })
}

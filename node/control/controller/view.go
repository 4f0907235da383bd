package controller

import (
	"slices"

	"sqsd/node/codec"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// ShardView is one node's knowledge of a shard that it holds.
type ShardView struct {
	Shard    topology.ShardID      `json:"shard"`
	Leader   topology.NodeID       `json:"leader,omitzero"`
	Applied  uint64                `json:"applied"`
	Voters   []topology.NodeID     `json:"voters"`
	Learners []topology.NodeID     `json:"learners,omitempty"`
	Removed  []topology.MemberID   `json:"removed,omitempty"`
	Moves    []replica.ReplicaMove `json:"moves,omitempty"`
	Size     uint64                `json:"size,omitzero"` // approximate, in bytes
	Diverged bool                  `json:"diverged,omitzero"`
	// Forked is set if the replica has diverged in a way that keeps it out of all quorums.
	Forked bool `json:"forked,omitzero"`
	// TakingOver is set by a new leader until it has applied all that its predecessors committed.
	TakingOver bool `json:"takingOver,omitzero"`

	Format       codec.Format `json:"format,omitzero"`
	SplitDone    int          `json:"splitDone,omitzero"` // see replica.Replica.SplitDone
	Barrier      uint64       `json:"barrier,omitzero"`   // the latest backup barrier
	AwaitsImport bool         `json:"awaitsImport,omitzero"`

	Reporter topology.NodeID `json:"-"` // the node that reported it; 0 if none did
}

// ShardViewOf builds a node's view from its replica's status and size in bytes.
func ShardViewOf(s replica.Status, size uint64, by topology.NodeID) ShardView {
	return ShardView{
		Shard: s.Shard, Leader: s.Leader, Applied: s.Applied, Voters: s.Members.Voters, Learners: s.Members.Learners,
		Removed: s.Members.Removed, Moves: s.Moves(), Size: size, Diverged: s.Diverged, Format: s.Format, Reporter: by,
		Forked: s.Forked, AwaitsImport: s.AwaitsImport, TakingOver: s.Leader == by && !s.Leading,
	}
}

// Members returns the shard's membership.
func (v ShardView) Members() topology.Members {
	return topology.Members{Voters: v.Voters, Learners: v.Learners, Removed: v.Removed}
}

// byLeader reports whether the shard's leader has reported this view.
func (v ShardView) byLeader() bool { return v.Reporter != 0 && v.Reporter == v.Leader }

// isCopyingTo reports whether a member still awaits its snapshot.
func (v ShardView) isCopyingTo(id topology.NodeID) bool {
	return slices.ContainsFunc(v.Moves, func(m replica.ReplicaMove) bool { return m.To == id && m.Copied < 1 })
}

// isBetter reports whether v is more reliable than o.
func (v ShardView) isBetter(o ShardView) bool {
	if v.byLeader() != o.byLeader() {
		return v.byLeader()
	}
	return v.Applied > o.Applied
}

// ClusterView combines the knowledge of all reachable nodes.
type ClusterView struct {
	Shards  []ShardView                      // the most reliable view of each shard; zero if no node reported it
	Control *ShardView                       // the same for the control group; nil if the cluster has none
	Nodes   map[topology.NodeID]*Self        // the nodes that responded
	Formats map[topology.NodeID]codec.Format // the newest that each of them supports
	Down    []topology.NodeID                // the nodes that no responder has reached for longer than a restart takes
	LowDisk []topology.NodeID                // the nodes that report low disk space
	Fenced  []topology.NodeID                // the nodes that a recovery has fenced, which the registry may not list yet

	Addresses map[topology.NodeID]string // from the address book, which also covers nodes that did not respond
	// LeaderZones is the cluster's setting. It only decides between equally useful moves.
	LeaderZones []string
}

// NewClusterView returns an empty view of a cluster with the given number of shards.
func NewClusterView(shards int) *ClusterView {
	return &ClusterView{Shards: make([]ShardView, shards), Nodes: map[topology.NodeID]*Self{}, Formats: map[topology.NodeID]codec.Format{}}
}

// Observe adds a shard view, unless a more reliable one is already known: the leader's, or else the one with the highest applied index.
func (s *ClusterView) Observe(v ShardView) {
	if best := s.group(v.Shard); best != nil && v.isBetter(*best) {
		*best = v
	}
}

// group returns the view of a shard or of the control group, or nil if the cluster does not have it.
func (s *ClusterView) group(id topology.ShardID) *ShardView {
	switch {
	case int(id) < len(s.Shards):
		return &s.Shards[id]
	case id == topology.ControlShard:
		return s.Control
	}
	return nil
}

// Groups returns the views of all shards and of the control group.
func (s *ClusterView) Groups() []ShardView {
	if s.Control == nil {
		return s.Shards
	}
	return append(slices.Clip(s.Shards), *s.Control)
}

// BeginChange records that a change is in progress, so that the next one can be planned concurrently.
func (s *ClusterView) BeginChange(c Change) {
	v := s.group(c.Shard)
	id := c.Member.Node()
	v.Reporter = 0 // nothing else changes there
	if c.Kind == replica.AddMember {
		v.Learners = append(slices.Clone(v.Learners), id)
		return
	}
	v.Voters = slices.DeleteFunc(slices.Clone(v.Voters), func(voter topology.NodeID) bool { return voter == id })
}

// Complete reports whether the leaders of all groups have responded.
func (s *ClusterView) Complete() bool {
	return !slices.ContainsFunc(s.Groups(), func(v ShardView) bool { return !v.byLeader() })
}

// IsLost reports whether a group lacks a quorum because its voters are down. Nobody reports a group whose voters are all down.
func (v ShardView) IsLost(down []topology.NodeID) bool {
	return !v.byLeader() && len(down) > 0 && topology.LosesQuorum(v.Voters, down)
}

// Covers reports whether the view shows all replicas of a node. A lost shard has no leader to list its members, but it cannot promote any
// either, and a node that responds reports its own replica.
func (s *ClusterView) Covers(id topology.NodeID) bool {
	return !slices.ContainsFunc(s.Groups(), func(v ShardView) bool { return !v.byLeader() && (s.Nodes[id] == nil || !v.IsLost(s.Down)) })
}

// HasLearners reports whether a reachable node is a learner of any group.
func (s *ClusterView) HasLearners() bool {
	return slices.ContainsFunc(s.Groups(), func(v ShardView) bool {
		return slices.ContainsFunc(v.Learners, func(id topology.NodeID) bool { return s.Nodes[id] != nil })
	})
}

// ReplicaCount counts the replicas that a node holds.
func (s *ClusterView) ReplicaCount(id topology.NodeID) (n int) {
	for _, v := range s.Groups() {
		if slices.Contains(v.Voters, id) || slices.Contains(v.Learners, id) {
			n++
		}
	}
	return n
}

package admin

import (
	"cmp"
	"slices"

	"sqsd/node"
	"sqsd/node/codec"
	"sqsd/node/host"
	"sqsd/node/membership"
	"sqsd/node/topology"
)

// ShardStatus is the placement and health of one shard. A shard without a reachable replica has only its ID and state.
type ShardStatus struct {
	ID       node.ShardID  `json:"id"`
	State    ShardState    `json:"state"`
	Leader   node.NodeID   `json:"leader,omitzero"`
	Voters   []node.NodeID `json:"voters"`
	Learners []node.NodeID `json:"learners,omitempty"`
	Queues   int           `json:"queues"`
	Bytes    uint64        `json:"bytes"`
	// AwaitsImport means that a recovery has restarted the shard empty. Requests for queues that it lacks fail with 503.
	AwaitsImport bool `json:"awaitsImport,omitzero"`
}

// ShardState summarizes a shard's health.
type ShardState string

// The states of a shard.
const (
	Healthy         ShardState = "healthy"
	UnderReplicated ShardState = "under-replicated" // it serves requests, but fewer voters are up than it should have
	Unavailable     ShardState = "unavailable"      // it has no leader, or no reachable replica
)

// shardStatuses describes all shards. replicas is how many voters each should have, or 0 if that is all of its voters.
func (s *Status) shardStatuses(totals []host.Total, replicas int) []ShardStatus {
	all := make([]ShardStatus, s.Shards)
	for i := range all {
		all[i] = ShardStatus{ID: node.ShardID(i), State: Unavailable}
	}
	for _, t := range totals {
		if int(t.Shard) >= len(all) { // a split has just added it
			continue
		}
		voters := t.Members.Voters
		state := s.stateOf(t.Leader, voters, replicas)
		all[t.Shard] = ShardStatus{t.Shard, state, t.Leader, voters, t.Members.Learners, t.Queues, t.Bytes, t.AwaitsImport}
	}
	return all
}

// ControlStatus is the placement and health of the control group.
type ControlStatus struct {
	State                   ShardState `json:"state"`
	membership.ControlGroup `json:",inline"`
}

// controlStatus describes the control group, or returns nil if there is none.
func (s *Status) controlStatus(g *membership.ControlGroup) *ControlStatus {
	if g == nil {
		return nil
	}
	return &ControlStatus{s.stateOf(g.Leader, g.Voters, g.Replicas), *g}
}

func (s *Status) stateOf(leader node.NodeID, voters []node.NodeID, replicas int) ShardState {
	switch up := len(voters) - len(s.Down(voters)); {
	case leader == 0:
		return Unavailable
	case up < cmp.Or(replicas, len(voters)):
		return UnderReplicated
	}
	return Healthy
}

// Down returns those of some nodes that are unreachable.
func (s *Status) Down(ids []node.NodeID) (down []node.NodeID) {
	for _, n := range s.Nodes {
		if !n.UnreachableSince.IsZero() && slices.Contains(ids, n.ID) {
			down = append(down, n.ID)
		}
	}
	return down
}

// ShardsIn returns the shards in a state.
func (s *Status) ShardsIn(state ShardState) []ShardStatus {
	return slices.DeleteFunc(slices.Clone(s.ShardList), func(shard ShardStatus) bool { return shard.State != state })
}

// WithoutQuorum returns the unavailable shards that no election can bring back, because too few of their voters are reachable.
func (s *Status) WithoutQuorum() []ShardStatus {
	return slices.DeleteFunc(s.ShardsIn(Unavailable), func(shard ShardStatus) bool {
		return !topology.LosesQuorum(shard.Voters, s.Down(shard.Voters))
	})
}

// AwaitingImport returns the shards that wait for an import.
func (s *Status) AwaitingImport() (ids []node.ShardID) {
	for _, shard := range s.ShardList {
		if shard.AwaitsImport {
			ids = append(ids, shard.ID)
		}
	}
	return ids
}

// SplitWaitsFor returns the unreachable voters of the shard that is to be split next. The new shard starts on all of its voters.
func (s *Status) SplitWaitsFor() []node.NodeID {
	if s.TargetShards <= s.Shards {
		return nil
	}
	return s.Down(s.ShardList[node.ParentOf(node.ShardID(s.Shards), s.InitialShards)].Voters)
}

// ShardOf returns the shard that has a queue once the splits in progress are complete.
func (s *Status) ShardOf(queue string) ShardStatus {
	return s.ShardList[node.OwnerOf(queue, s.InitialShards, s.Shards)]
}

// isSplitting reports whether the parent of an added shard has not completed its split. Before format 4 it may run on a release that does
// not say so.
func isSplitting(totals []host.Total, initial, shards int) bool {
	for added := initial; added < shards; added++ {
		if slices.ContainsFunc(totals, func(t host.Total) bool {
			return t.Shard == node.ParentOf(node.ShardID(added), initial) && t.Format >= codec.FormatSplitProgress && t.Split <= added
		}) {
			return true
		}
	}
	return false
}

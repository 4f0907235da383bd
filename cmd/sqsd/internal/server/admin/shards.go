package admin

import (
	"slices"

	"sqsd/node/control/controller"
	"sqsd/node/control/health"
	"sqsd/node/control/membership"
	"sqsd/node/host"
	"sqsd/node/topology"
)

// ShardStatus is the placement and health of one shard. A shard without a reachable replica has only its ID and state.
type ShardStatus struct {
	ID       topology.ShardID  `json:"id"`
	State    ShardState        `json:"state"`
	Leader   topology.NodeID   `json:"leader,omitzero"`
	Voters   []topology.NodeID `json:"voters"`
	Learners []topology.NodeID `json:"learners,omitempty"`
	Queues   int               `json:"queues"`
	Bytes    uint64            `json:"bytes"`
	// AwaitsImport means that a recovery has restarted the shard empty. Requests for its queues and topics fail with 503.
	AwaitsImport bool `json:"awaitsImport,omitzero"`
}

// ShardState summarizes a shard's health.
type ShardState string

// The states of a shard.
const (
	Healthy         ShardState = "healthy"
	UnderReplicated ShardState = "under-replicated" // it serves requests, but fewer voters are up than it should have
	Unavailable     ShardState = "unavailable"      // it has no leader, no working quorum, or no reachable replica
)

// addGroups describes the shards and the control group.
func (s *Status) addGroups(survey *health.Survey, totals []host.Total) {
	degraded := s.Health.Shards(health.UnderReplicated)
	blocked := s.Health.Shards(health.Blocked)
	importing := s.Health.Shards(health.AwaitsImport)
	stateOf := func(g controller.ShardView) ShardState {
		switch {
		case g.Leader == 0, slices.Contains(blocked, g.Shard):
			return Unavailable
		case slices.Contains(degraded, g.Shard):
			return UnderReplicated
		}
		return Healthy
	}

	for id := range topology.ShardID(s.Shards) {
		g, _, _ := survey.Group(id)
		s.ShardList = append(s.ShardList, ShardStatus{
			ID: id, State: stateOf(g), Leader: g.Leader, Voters: g.Voters, Learners: g.Learners, AwaitsImport: slices.Contains(importing, id),
		})
	}

	for _, t := range totals {
		if int(t.Shard) < s.Shards { // else a split has just added it
			s.ShardList[t.Shard].Queues, s.ShardList[t.Shard].Bytes = t.Queues, t.Bytes
		}
	}

	s.CatchUps = survey.CatchUps()
	isLed := func(id topology.ShardID) bool { return int(id) < s.Shards && s.ShardList[id].Leader != 0 }
	s.Leaderless = slices.DeleteFunc(WithoutControlGroup(s.Health.Shards(health.NoQuorum, health.Blocked, health.Electing)), isLed)
	if g, wanted, found := survey.Group(topology.ControlShard); found {
		members := membership.ControlGroup{Leader: g.Leader, Voters: g.Voters, Learners: g.Learners, Replicas: wanted}
		s.ControlGroup = &ControlStatus{stateOf(g), members}
	}
}

// WithoutControlGroup returns the shards among some groups.
func WithoutControlGroup(ids []topology.ShardID) []topology.ShardID {
	return slices.DeleteFunc(append([]topology.ShardID{}, ids...), func(id topology.ShardID) bool { return id == topology.ControlShard })
}

// ControlStatus is the placement and health of the control group.
type ControlStatus struct {
	State                   ShardState `json:"state"`
	membership.ControlGroup `json:",inline"`
}

// Down returns those of some nodes that are unreachable.
func (s *Status) Down(ids []topology.NodeID) (down []topology.NodeID) {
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

// WithoutQuorum returns the shards that no election can bring back, because too few of their voters respond.
func (s *Status) WithoutQuorum() []topology.ShardID {
	if s.Health == nil { // test mode has no verdict
		return nil
	}
	return WithoutControlGroup(s.Health.Shards(health.NoQuorum, health.NoReplica))
}

// AwaitingImport returns the shards that wait for an import.
func (s *Status) AwaitingImport() (ids []topology.ShardID) {
	for _, shard := range s.ShardList {
		if shard.AwaitsImport {
			ids = append(ids, shard.ID)
		}
	}
	return ids
}

// SplitWaitsFor returns the unreachable voters of the shard that is to be split next. The new shard starts on all of its voters.
func (s *Status) SplitWaitsFor() []topology.NodeID {
	if s.TargetShards <= s.Shards {
		return nil
	}
	return s.Down(s.ShardList[topology.ParentOf(topology.ShardID(s.Shards), s.InitialShards)].Voters)
}

// ShardOf returns the shard that has a queue once the splits in progress are complete.
func (s *Status) ShardOf(queue string) ShardStatus {
	return s.ShardList[topology.OwnerOf(queue, s.InitialShards, s.Shards)]
}

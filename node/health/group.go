package health

import (
	"cmp"

	"sqsd/node"
	"sqsd/node/controller"
	"sqsd/node/topology"
	"sqsd/wire"
)

// group is a shard or the control group.
type group struct {
	controller.ShardView // the most reliable one; it has no voters if no replica responded
	replicas             map[node.NodeID]controller.ShardView
	wanted               int    // how many voters it should have
	target               uint64 // the index that it had applied when the survey first found its leader
	awaitsImport         bool
	lags                 []node.Lag
	missingSpace         map[node.NodeID]uint64 // see Report
	droppedAt            wire.Time
}

// findGroups sorts the nodes' replicas into groups.
func (s *Survey) findGroups(targets map[node.ShardID]uint64) {
	shards, hasControl := s.initialShards+len(s.registry.AddedShards), s.registry.Home() == node.ControlShard
	for _, id := range s.responders() { // the only registry that names a group may be on nodes that are lost
		for _, t := range s.nodes[id].Shards {
			shards = max(shards, int(t.Shard)+1)
		}
		hasControl = hasControl || s.nodes[id].Control != nil
	}
	s.view = controller.NewClusterView(shards)
	s.view.LowDisk = filter(s.responders(), func(id node.NodeID) bool { return s.nodes[id].LowDisk })
	byID := map[node.ShardID]*group{}
	add := func(id node.ShardID, voters int) {
		g := &group{replicas: map[node.NodeID]controller.ShardView{}, wanted: min(voters, s.registry.ActiveNodes())}
		g.missingSpace = map[node.NodeID]uint64{}
		for _, n := range s.responders() {
			g.missingSpace[n] = s.nodes[n].MissingSpace[id]
		}
		g.Shard, byID[id], s.groups = id, g, append(s.groups, g)
	}
	for id := range s.view.Shards {
		s.view.Shards[id].Shard = node.ShardID(id)
		add(node.ShardID(id), s.registry.ReplicationFactor())
	}
	if hasControl {
		s.view.Control = &controller.ShardView{Shard: node.ControlShard}
		add(node.ControlShard, controller.ControlVoters)
	}
	for _, id := range s.responders() {
		for _, t := range s.nodes[id].Shards {
			if g := byID[t.Shard]; g != nil {
				g.replicas[id] = controller.ShardViewOf(t.Status, t.Bytes, id)
				g.droppedAt = max(g.droppedAt, t.DroppedAt)
				if s.view.Observe(g.replicas[id]); s.view.Shards[t.Shard].Reporter == id {
					g.awaitsImport, g.lags = t.AwaitsImport, t.Lags
				}
			}
		}
		if g, v := byID[node.ControlShard], s.nodes[id].Control; g != nil && v != nil {
			g.replicas[id] = *v
			s.view.Observe(*v)
		}
	}
	for i, v := range s.view.Groups() {
		g := s.groups[i]
		g.ShardView, g.wanted = v, cmp.Or(g.wanted, len(v.Voters)) // without a registry, every node is a voter
		g.target = cmp.Or(targets[g.Shard], g.latest())
		if g.knowsCommitted() {
			targets[g.Shard] = g.target
		}
	}
}

// latest returns the highest index that a voter has applied. A new leader may not have reached it yet.
func (g *group) latest() (index uint64) {
	for _, id := range g.Voters {
		index = max(index, g.replicas[id].Applied)
	}
	return index
}

// isCaughtUp reports whether a node's replica is intact, follows the leader, and has everything that the group had applied when the
// survey began.
func (g *group) isCaughtUp(id node.NodeID) bool {
	return g.follows(id) && g.replicas[id].Applied >= g.target
}

// follows reports whether a node's replica is intact, and follows the leader or serves as the leader.
func (g *group) follows(id node.NodeID) bool {
	r := g.replicas[id]
	return r.Leader != 0 && r.Leader == g.Leader && !r.Diverged && !r.TakingOver
}

// knowsCommitted reports whether latest covers everything that was committed before the survey, which takes the leader's response. Under
// load, a follower that responded later than the leader may be ahead of it.
func (g *group) knowsCommitted() bool { return g.follows(g.Leader) }

// isLed reports whether the group's leader has responded, and knows the current membership.
func (g *group) isLed() bool { return g.isCaughtUp(g.Leader) }

// lagging returns the voters that have reported their replicas, but are not caught up.
func (s *Survey) lagging(g *group) []node.NodeID {
	return filter(g.Voters, func(id node.NodeID) bool { return s.responds(id) && !s.nodes[id].Partial && !g.isCaughtUp(id) })
}

// lacksQuorum reports whether too few of a group's voters respond to elect a leader.
func (s *Survey) lacksQuorum(g *group) bool { return !topology.HasQuorum(s.votersOf(g), s.responds) }

// votersOf returns a group's voters. Those of a new shard are known from the registry before any of them has opened its replica.
func (s *Survey) votersOf(g *group) []node.NodeID {
	if len(g.Voters) == 0 && s.isSplitTarget(g) && int(g.Shard) < s.initialShards+len(s.registry.AddedShards) {
		return s.registry.AddedShards[int(g.Shard)-s.initialShards]
	}
	return g.Voters
}

// isSplitTarget reports whether the split that added a shard is still in progress.
func (s *Survey) isSplitTarget(g *group) bool {
	return g.Shard != node.ControlShard && int(g.Shard) >= max(s.initialShards, s.registry.Settled)
}

// Group returns the most reliable view of a shard or of the control group, and how many voters it should have. found is false if the
// cluster has no such group.
func (s *Survey) Group(id node.ShardID) (view controller.ShardView, wanted int, found bool) {
	if g := s.group(id); g != nil {
		return g.ShardView, g.wanted, true
	}
	return view, 0, false
}

func (s *Survey) group(id node.ShardID) *group {
	if g := s.groups[min(int(id), len(s.groups)-1)]; g.Shard == id {
		return g
	}
	return nil
}

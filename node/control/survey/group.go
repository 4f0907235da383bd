package survey

import (
	"cmp"

	"sqsd/node/control/controller"
	"sqsd/node/topology"
)

// Group is a shard or the control group.
type Group struct {
	// ShardView is that of the most reliable replica. It has no voters if none has responded.
	controller.ShardView
	Replicas map[topology.NodeID]Replica

	view   *View
	target uint64
}

// Targets has the log index that a replica of each group must have applied to count as caught up. The default is the latest one, which a
// follower under load never has; [View.Committed] of an earlier view tolerates the writes since then.
type Targets map[topology.ShardID]uint64

// findGroups sorts the reported replicas into groups.
func (v *View) findGroups(targets Targets) {
	shards := v.InitialShards + len(v.Registry.AddedShards)
	hasControl := v.Registry.Home() == topology.ControlShard
	var replicas []Replica
	for _, id := range v.Responders { // the only registry that names a group may be on nodes that are lost
		for _, r := range v.Reports[id].Shards {
			r.Reporter = id
			replicas = append(replicas, r)
			shards = max(shards, int(min(r.Shard, topology.MaxShards-1))+1)
		}
		if control := v.Reports[id].Control; control != nil {
			r := Replica{ShardView: *control}
			r.Reporter = id
			replicas = append(replicas, r)
			hasControl = true
		}
	}

	best := controller.NewClusterView(shards)
	for i := range best.Shards {
		best.Shards[i].Shard = topology.ShardID(i)
	}
	if hasControl {
		best.Control = &controller.ShardView{Shard: topology.ControlShard}
	}
	for _, r := range replicas {
		best.Observe(r.ShardView)
	}

	for _, g := range best.Groups() {
		v.Groups = append(v.Groups, &Group{ShardView: g, Replicas: map[topology.NodeID]Replica{}, view: v, target: targets[g.Shard]})
	}
	v.Shards = v.Groups[:shards]
	for _, r := range replicas {
		if g := v.Group(r.Shard); g != nil {
			g.Replicas[r.Reporter] = r
		}
	}
}

// Group returns a group, or nil if the cluster does not have it.
func (v *View) Group(id topology.ShardID) *Group {
	if g := v.Groups[min(int(id), len(v.Groups)-1)]; g.Shard == id {
		return g
	}
	return nil
}

// Home returns the group that stores the node registry.
func (v *View) Home() *Group { return v.Group(v.Registry.Home()) }

// Committed returns indexes that cover everything that was committed before the survey. That takes the response of a group's leader.
func (v *View) Committed() Targets {
	all := Targets{}
	for _, g := range v.Groups {
		if g.follows(g.Leader) {
			all[g.Shard] = g.latest()
		}
	}
	return all
}

// latest returns the highest index that a voter has applied. Under load, a follower that responds later than its leader is ahead of it.
func (g *Group) latest() (index uint64) {
	for _, id := range g.Voters {
		index = max(index, g.Replicas[id].Applied)
	}
	return index
}

// follows reports whether a node's replica is intact, and follows the leader or serves as the leader.
func (g *Group) follows(id topology.NodeID) bool {
	r := g.Replicas[id]
	return r.Leader != 0 && r.Leader == g.Leader && !r.Diverged && !r.TakingOver
}

// IsCaughtUp reports whether a node's replica is intact, follows the leader, and has applied the group's target.
func (g *Group) IsCaughtUp(id topology.NodeID) bool {
	return g.follows(id) && g.Replicas[id].Applied >= cmp.Or(g.target, g.latest())
}

// IsLed reports whether the group's leader has responded, and knows the current membership.
func (g *Group) IsLed() bool { return g.IsCaughtUp(g.Leader) }

// Lagging returns the voters that have reported their replicas, but are not caught up.
func (g *Group) Lagging() []topology.NodeID {
	return Filter(g.Voters, func(id topology.NodeID) bool { return g.view.IsVerified(id) && !g.IsCaughtUp(id) })
}

// HasQuorum reports whether enough of the group's voters have responded to elect a leader. A forked replica does not vote.
func (g *Group) HasQuorum() bool {
	return topology.HasQuorum(g.Electors(), func(id topology.NodeID) bool { return g.view.Responds(id) && !g.Replicas[id].Forked })
}

// IsAvailable reports whether the group has a leader, or can elect one.
func (g *Group) IsAvailable() bool { return g.Leader != 0 || g.HasQuorum() }

// Electors returns the voters. Those of a new shard are known from the registry before any of them has opened its replica.
func (g *Group) Electors() []topology.NodeID {
	added := g.view.Registry.AddedShards
	i := int(g.Shard) - g.view.InitialShards
	if len(g.Voters) == 0 && g.IsSplitTarget() && i < len(added) {
		return added[i]
	}
	return g.Voters
}

// IsSplitTarget reports whether the split that added a shard is still in progress.
func (g *Group) IsSplitTarget() bool {
	return g.Shard != topology.ControlShard && int(g.Shard) >= max(g.view.InitialShards, g.view.Registry.Settled)
}

// Wanted returns how many voters the group should have.
func (g *Group) Wanted() int {
	r := g.view.Registry
	nodes := 0
	for _, n := range r.Nodes {
		if n.State == controller.Active && n.Started && (!g.view.IsGone(n.ID) || g.Members().IsVoter(n.ID)) {
			nodes++
		}
	}

	factor := r.ReplicationFactor()
	if g.Shard == topology.ControlShard {
		factor = controller.ControlVoters
	}
	return cmp.Or(min(factor, nodes), len(g.Voters)) // without a registry, every node is a voter
}

package sim

import (
	"cmp"

	"sqsd/node"
	"sqsd/sim/internal/engine"
)

// A run's raft groups are its shards and, in a large cluster, the control group. The checks of raft and of membership cover all groups. The
// checks of queues cover only the shards.

const (
	controlGroup = int(node.ControlShard)
	// groupIDs is the length of a table that is indexed by group.
	groupIDs = controlGroup + 1
	// controlVoters is the size of the control group, and that of the smallest cluster that has one (docs/operations.md).
	controlVoters = 5
)

// groups returns the groups that the run may have.
func (p *Plan) groups() []int {
	return groupsOf(p.cluster.shards, p.needsControlGroup(p.cluster.nodes+p.cluster.spares))
}

// groups returns the groups that the cluster has by now.
func (w *World) groups() []int { return groupsOf(w.shards(), w.hasControlGroup()) }

func groupsOf(shards int, control bool) []int {
	all := make([]int, shards, shards+1)
	for shard := range all {
		all[shard] = shard
	}
	if control {
		return append(all, controlGroup)
	}
	return all
}

// needsControlGroup reports whether a cluster of some size must have a control group.
func (p *Plan) needsControlGroup(nodes int) bool {
	replicas := p.cluster.placement.replicas
	return nodes >= controlVoters && replicas > 0 && replicas < controlVoters
}

// votersOf returns how many voters a group must have in a cluster of some size.
func (p *Plan) votersOf(group, nodes int) int {
	if group == controlGroup {
		return min(nodes, controlVoters)
	}
	return min(nodes, cmp.Or(p.cluster.placement.replicas, nodes))
}

// hasControlGroup reports whether the node registry names a control group.
func (w *World) hasControlGroup() bool { return len(w.observer.registry.Control) > 0 }

// anyLeader draws a group and returns its newest leader, or 0.
func (w *World) anyLeader(r engine.Random) node.NodeID {
	return w.lastLeader[oneOf(r, groupsOf(w.plan.cluster.shards, w.hasControlGroup())...)]
}

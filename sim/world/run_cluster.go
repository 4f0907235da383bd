package world

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"sqsd/model/lists"
	"sqsd/node/topology"
	"sqsd/sim/internal/check"
	"sqsd/sim/internal/engine"
)

// A run's raft groups are its shards and, in a large cluster, the control group. The checks of raft and of membership cover all groups. The
// checks of queues cover only the shards.

const (
	controlGroup = int(topology.ControlShard)
	// groupIDs is the length of a table that is indexed by group.
	groupIDs = check.Groups
	// controlVoters is the size of the control group, and that of the smallest cluster that has one (docs/reference/cluster-rules.md).
	controlVoters = 5
)

// groups returns the groups that the run may have.
func (p *Plan) groups() []int {
	return groupsOf(p.cluster.shards, p.needsControlGroup(p.cluster.nodes+p.cluster.spares))
}

// groups returns the groups that the cluster has by now.
func (w *World) groups() []int { return groupsOf(w.shards(), w.seen.Registry.HasControlGroup()) }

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

// anyLeader draws a group and returns its newest leader, or 0.
func (w *World) anyLeader(r engine.Random) topology.NodeID {
	return w.seen.Leaders.Latest[oneOf(r, groupsOf(w.plan.cluster.shards, w.seen.Registry.HasControlGroup())...)]
}

// cluster returns the cluster's members, whether or not they are up.
func (w *World) cluster() []*process {
	return lists.Filter(w.processes, (*process).inCluster)
}

// ownerOf returns the shard of a queue or topic, once the splits that have begun are complete.
func (w *World) ownerOf(name string) int { return int(w.plan.sharding().Owner(name, w.shards())) }

// machine returns the machine with a number.
func (w *World) machine(number topology.NodeID) *process { return w.processes[number-1] }

func machineIDs(all []*process) []topology.NodeID {
	return lists.Map(all, func(p *process) topology.NodeID { return p.id })
}

// byNode returns the machine that has or had a node ID, or nil if the ID has not reached any.
func (w *World) byNode(id topology.NodeID) *process {
	return lists.Find(w.processes, func(p *process) bool { return slices.Contains(p.ids, id) })
}

// machineOf is byNode for a bootstrap member that may not have started yet.
func (w *World) machineOf(id topology.NodeID) *process {
	if !w.plan.joins(id) {
		return w.machine(id)
	}
	return w.byNode(id)
}

// isCurrent reports whether a node of the cluster has an ID now.
func (w *World) isCurrent(id topology.NodeID) bool {
	p := w.byNode(id)
	return p != nil && p.inCluster() && p.metadata.Node == id && p.staged == nil
}

// having returns the voters of a shard.
func (w *World) having(shard int) []*process {
	return slices.DeleteFunc(w.cluster(), func(p *process) bool { return !w.seen.Members.Of[shard].IsVoter(p.metadata.Node) })
}

// sound returns the nodes that are up and have intact disks.
func (w *World) sound() []*process {
	return lists.Filter(w.cluster(), (*process).isSound)
}

func (p *process) isSound() bool {
	return p.open && !p.disk.IsCorrupt() && !p.hasLostData() && !p.sawDeviceError && p.failure == nil
}

// led reports whether every shard has a leader.
func (w *World) led() bool {
	return !slices.ContainsFunc(groupsOf(w.shards(), false), func(shard int) bool { return w.leaderOf(shard) == nil })
}

// leaderOf returns the machine that leads a group in its newest term, or nil. A deposed leader may not know of that term yet.
func (w *World) leaderOf(group int) *process {
	return lists.Find(w.processes, func(p *process) bool { return p.id == w.seen.Leaders.Latest[group] && p.leads(group) })
}

// noticeTime is how long a leader may consider a silent node alive.
func (w *World) noticeTime() time.Duration {
	c := &w.plan.cluster
	return 2*time.Duration(c.electionTicks)*c.tick + w.plan.clock.maxSkew + w.faults.tolerance()
}

func unusedName(w *World, shard int) string {
	for i := 0; ; i++ {
		if name := fmt.Sprintf("failover-%d", i); w.ownerOf(name) == shard {
			return name
		}
	}
}

// Package controller is the control plane's decision logic. It maintains the node registry and rebalances replicas. It runs on the leader
// of the registry's home: shard 0, or the control group in a cluster that has one.
//
// Package membership runs the reconciliation loop: it gathers a [ClusterView] from the reachable nodes, updates the [Registry], and asks a
// shard's leader for the next membership [Change]. No plan is stored, so a new leader simply continues. This package does no I/O.
package controller

import (
	"math"
	"slices"
	"time"

	"sqsd/node/control/controller/placement"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// learnersAtOnce limits concurrent replica copies. Each costs the shard's leader and the new node a snapshot.
const learnersAtOnce = 4

// Change is a membership change for one shard.
type Change struct {
	Shard  topology.ShardID
	Leader topology.NodeID // the shard's leader, which must make the change
	replica.MemberChange
}

// Promotions returns the learners that should become voters. The registry must have been read after the view was gathered. Then a node that
// starts to leave is either not promoted, or is seen in its shard by the controller that would retire it.
//
// A node with a new disk waits for the removal of its former ID. If both voted, a second failure of that one machine would cost the quorum.
func Promotions(r *Registry, now *ClusterView) (all []Change) {
	for _, v := range now.Groups() {
		for _, id := range v.Learners {
			if v.byLeader() && r.Is(id, Active) && r.predecessor(id, v, now) == 0 {
				all = append(all, Change{v.Shard, v.Reporter, replica.MemberChange{Kind: replica.PromoteMember, Member: v.Members().ID(id)}})
			}
		}
	}
	return all
}

// NextChange returns the next membership change, if there is one. unreachable returns how long a node has been unreachable, or 0. A node's
// replicas are replaced after replaceAfter, or immediately if a newer node runs at its address.
func NextChange(r *Registry, now *ClusterView, unreachable func(topology.NodeID) time.Duration, replaceAfter time.Duration) (Change, bool) {
	c := r.cluster(now, unreachable, replaceAfter)
	if now.Control != nil {
		if next, found := nextIn(forControlGroup(c, now.Control.Voters), []ShardView{*now.Control}); found {
			return next, true
		}
	}

	learning := 0
	for _, v := range now.Shards {
		for _, id := range v.Learners {
			if unreachable(id) == 0 && !v.IsLost(now.Down) && !slices.Contains(now.LowDisk, id) {
				learning++
			}
		}
	}

	if next, found := nextIn(c, now.Shards); found && (next.Kind != replica.AddMember || learning < learnersAtOnce) {
		return next, true
	}

	for _, v := range now.Groups() { // the placement would keep such a voter unless the group exceeds the replication factor
		if id := r.replacedVoter(v, now); id != 0 && v.byLeader() && unreachable(id) > 0 {
			removal := replica.MemberChange{Kind: replica.RemoveMember, Member: v.Members().ID(id), Keep: len(v.Voters) - 1}
			return Change{v.Shard, v.Reporter, removal}, true
		}
	}
	return Change{}, false
}

// RepairWaits returns what the repair of each of the view's groups waits for. It takes the arguments of [NextChange].
func RepairWaits(
	r *Registry, now *ClusterView, unreachable func(topology.NodeID) time.Duration, replaceAfter time.Duration,
) []placement.Wait {
	c := r.cluster(now, unreachable, replaceAfter)
	all := withGroups(c, now.Shards).Waits()
	if now.Control != nil {
		c.Replicas = ControlVoters // a group that has shrunk waits to grow again
		all = append(all, withGroups(c, []ShardView{*now.Control}).Waits()...)
	}
	return all
}

// cluster returns the nodes and the policy for the placement.
func (r *Registry) cluster(
	now *ClusterView, unreachable func(topology.NodeID) time.Duration, replaceAfter time.Duration,
) placement.Cluster {
	c := placement.Cluster{Replicas: r.ReplicationFactor(), ReplaceAfter: replaceAfter, LeaderZones: now.LeaderZones}
	for _, n := range r.Nodes {
		is := placement.Node{ID: n.ID, Zone: n.Zone, Leaving: n.State == Leaving, Removed: n.State == Removed, Unreachable: unreachable(n.ID)}
		is.LowDisk = slices.Contains(now.LowDisk, n.ID)
		succeeded := is.Unreachable > 0 && r.hasSuccessor(n)
		if n.Started && n.Self == (Self{}) && now.Nodes[n.ID] == nil { // it is connected at best, and its zone is unknown
			is.Unreachable = max(is.Unreachable, 1)
		}
		if succeeded {
			is.Unreachable = max(is.Unreachable, replaceAfter)
		}

		isExpected := n.Started && !succeeded && !n.Replaced
		switch {
		case isExpected || now.ReplicaCount(n.ID) > 0:
			c.Nodes = append(c.Nodes, is)
		case r.IsAwaited(n):
			c.Starting++
		}
	}
	return c
}

func withGroups(c placement.Cluster, groups []ShardView) placement.Cluster {
	for _, v := range groups {
		c.Shards = append(c.Shards, placement.Shard{Voters: v.Voters, Learners: v.Learners, Size: v.Size, Busy: !v.byLeader()})
	}
	return c
}

// IsAwaited reports whether a node has joined but not started yet, and may be needed to keep the replication factor when others leave.
// Without a configured factor no node is awaited, because one abandoned join would block every removal.
func (r *Registry) IsAwaited(n Node) bool {
	return n.State == Active && !n.Started && !r.hasSuccessor(n) && r.ReplicationFactor() < math.MaxInt
}

// nextIn returns the next change for some groups, which are placed together on the nodes of c.
func nextIn(c placement.Cluster, groups []ShardView) (Change, bool) {
	next, found := withGroups(c, groups).Next()
	if !found {
		return Change{}, false
	}
	at := groups[next.Shard]
	return Change{at.Shard, at.Reporter, replica.MemberChange{Kind: next.Kind, Member: at.Members().ID(next.Node), Keep: next.Keep}}, true
}

package controller

import (
	"slices"

	"sqsd/node/control/controller/placement"
	"sqsd/node/topology"
)

// Shard 0 is the registry's first home. With a replication factor below five, the loss of two nodes can stop it, and with it all repairs.
// A cluster of five nodes or more therefore moves the registry to the control group, which has five voters and no queues.
//
// The move is one write: shard 0 stores a version that names the group's initial voters, and accepts none after it. Every node that sees
// that version opens its replica, and the group's first update continues from it. The group remains if the cluster shrinks.

const (
	// ControlVoters is the size of the control group if enough nodes are available.
	ControlVoters = 5
	// minControlVoters is the size below which the group shrinks only if the cluster does.
	minControlVoters = 3
)

// Home returns the group that stores the registry's later versions.
func (r *Registry) Home() topology.ShardID {
	if len(r.Control) > 0 {
		return topology.ControlShard
	}
	return 0
}

// addControlGroup chooses the control group's initial voters if the cluster needs the group and can have it, and reports whether it did.
func (r *Registry) addControlGroup(now *ClusterView) bool {
	if r.Home() != 0 || r.ReplicationFactor() >= ControlVoters {
		return false
	}

	c := placement.Cluster{Replicas: ControlVoters}
	for _, n := range r.Nodes {
		if n.State == Active && now.Nodes[n.ID] != nil {
			c.Nodes = append(c.Nodes, placement.Node{ID: n.ID, Zone: n.Zone})
		}
	}
	if len(c.Nodes) < ControlVoters {
		return false
	}

	r.Control = c.InitialVoters()
	return true
}

// forControlGroup returns c with the number of voters that the control group should have. The group often spans all nodes, so it shrinks
// instead of waiting for a replacement: when a node has been down for too long, or when a node is down while a voter leaves.
func forControlGroup(c placement.Cluster, voters []topology.NodeID) placement.Cluster {
	shrinks := slices.ContainsFunc(c.Nodes, func(n placement.Node) bool { return n.Leaving && slices.Contains(voters, n.ID) })
	available := 0
	for _, n := range c.Nodes {
		isAwaited := n.Unreachable < c.ReplaceAfter && !shrinks
		if !n.Leaving && !n.Removed && (n.Unreachable == 0 || isAwaited) {
			available++
		}
	}
	c.Replicas = min(max(available, minControlVoters), ControlVoters)
	return c
}

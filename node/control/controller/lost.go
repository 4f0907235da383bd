package controller

import (
	"math"
	"slices"

	"sqsd/node/topology"
)

// faultTolerantNodes is the smallest cluster that survives the failure of a node.
const faultTolerantNodes = 3

// MissingNodes returns how many nodes must join before the shards can be fully replicated. Without a configured replication factor a
// cluster may have any size, but should regain the fault tolerance that a recovery has cost it.
func (r *Registry) MissingNodes() int {
	wanted := r.ReplicationFactor()
	if wanted == math.MaxInt {
		wanted = min(r.ActiveNodes()+len(r.Lost()), faultTolerantNodes)
	}
	return max(0, wanted-r.ActiveNodes())
}

// Lost returns the nodes that a recovery has declared permanently lost, in order.
func (r *Registry) Lost() (ids []topology.NodeID) {
	for _, n := range r.Nodes {
		if n.Lost {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// RecordRecovery marks some nodes as lost. It first enters all nodes that the registry lacks, because the recovery may have rolled it back.
func (r *Registry) RecordRecovery(survivors, lost []topology.NodeID) {
	for _, id := range slices.Concat(survivors, lost) {
		if r.Node(id) == nil {
			r.add(Node{ID: id, State: Active, Started: true})
		}
	}

	for _, id := range survivors { // they must be ready during the repair, because no older node may be left to serve
		r.Node(id).Replicated = true
	}
	for _, id := range lost {
		n := r.Node(id)
		n.State = Removed
		n.Lost = true
	}
}

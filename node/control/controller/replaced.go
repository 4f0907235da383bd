package controller

import (
	"slices"
	"time"

	"sqsd/node/topology"
)

// A dead machine stays registered until an operator removes it. If it kept counting toward majorities of the nodes, a few replacements
// would leave the healthy nodes a minority. The registry records the replacement, so that all nodes count alike, also after a cold start.

// IsReplaced reports whether a node is down, and others have taken all its replicas.
func (r *Registry) IsReplaced(id topology.NodeID) bool {
	n := r.Node(id)
	return n != nil && n.Replaced
}

// RecordReplacements updates [Node.Replaced], and reports whether anything changed. It takes the arguments of [NextChange].
func (r *Registry) RecordReplacements(now *ClusterView, unreachable func(topology.NodeID) time.Duration, replaceAfter time.Duration) bool {
	up := 0
	changed := false
	for _, n := range r.Nodes {
		if n.isInService() && now.Nodes[n.ID] != nil {
			up++
		}
	}

	// Only leaders know their members for certain. Fewer than three nodes could not outvote one with a wrong clock or wrong files.
	canDecide := now.Complete() && up >= faultTolerantNodes
	for i := range r.Nodes {
		n := &r.Nodes[i]
		was := n.Replaced
		isOverdue := slices.Contains(now.Down, n.ID) && unreachable(n.ID) >= replaceAfter
		switch {
		case n.State == Removed || !n.Started:
		case now.Nodes[n.ID] != nil:
			n.Replaced = false
		case canDecide && isOverdue:
			n.Replaced = now.ReplicaCount(n.ID) == 0
		}
		changed = changed || n.Replaced != was
	}
	return changed
}

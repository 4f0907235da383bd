package membership

import (
	"slices"

	"sqsd/node/control/survey"
	"sqsd/node/topology"
)

// ControlGroup is the membership of the control group, as far as the reachable nodes know it.
type ControlGroup struct {
	Leader   topology.NodeID   `json:"leader,omitzero"` // absent without a quorum
	Voters   []topology.NodeID `json:"voters"`          // empty if no member is reachable
	Learners []topology.NodeID `json:"learners,omitempty"`
	// Replicas is how many voters the group should have.
	Replicas int `json:"replicas"`
}

// Has reports whether a node has a replica of the group, which may be nil.
func (g *ControlGroup) Has(id topology.NodeID) bool {
	return g != nil && (slices.Contains(g.Voters, id) || slices.Contains(g.Learners, id))
}

// controlGroupOf returns nil if the cluster has no control group.
func controlGroupOf(v *survey.View) *ControlGroup {
	if g := v.Home(); g.Shard == topology.ControlShard {
		return &ControlGroup{g.Leader, g.Voters, g.Learners, g.Wanted()}
	}
	return nil
}

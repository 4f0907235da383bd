package health

import (
	"cmp"
	"time"

	"sqsd/node/control/controller"
	"sqsd/node/control/survey"
	"sqsd/node/topology"
)

// Report is what a node says about its own health. Nodes of different versions exchange it as JSON, so keys may be added but never changed.
type Report survey.Condition

// Survey is a view of the cluster for operators.
type Survey struct {
	view      *survey.View
	placement *controller.ClusterView
	now       time.Time
}

// Of wraps a detailed view that was collected at the given time.
func Of(v *survey.View, now time.Time) *Survey {
	return &Survey{v, v.Placement(len(v.Shards), true), now}
}

// Details returns a node's description of itself as JSON, or nil if it has sent none.
func (s *Survey) Details(id topology.NodeID) []byte {
	return cmp.Or(s.view.Reports[id], &survey.Report{}).Details
}

// Group returns the most reliable view of a shard or of the control group, and how many voters it should have. found is false if the
// cluster has no such group.
func (s *Survey) Group(id topology.ShardID) (view controller.ShardView, wanted int, found bool) {
	if g := s.view.Group(id); g != nil {
		return g.ShardView, g.Wanted(), true
	}
	return view, 0, false
}

package health

import (
	"fmt"
	"slices"
	"time"

	"sqsd/node/codec"
	"sqsd/node/control/controller"
	"sqsd/node/control/controller/placement"
	"sqsd/node/control/survey"
	"sqsd/node/replica"
	"sqsd/node/topology"
)

// Wait classifies what a repair waits for. Each class has a different remedy.
type Wait string

// The reasons for which a repair waits.
const (
	ForQuorum      Wait = "quorum" // of the group itself, or of the one that stores the registry
	ForRegistry    Wait = "registry"
	ForSpareNode   Wait = "spare-node"
	ForGracePeriod Wait = "grace-period"
	ForTarget      Wait = "target" // the node that receives the copy does not respond
	ForDiskSpace   Wait = "disk-space"
	ForProgress    Wait = "progress"  // of the copy, or of the changes ahead of it
	ForDetection   Wait = "detection" // the controller has not noticed a failure
)

func waitFor(reason Wait, format string, args ...any) Problem {
	return Problem{Kind: RepairWaits, WaitsFor: reason, Detail: fmt.Sprintf(format, args...)}
}

func (s *Survey) checkReplication(v *Verdict) {
	downtime, replaceAfter := s.controllerTimers()
	waits := controller.RepairWaits(s.view.Registry, s.placement, downtime, replaceAfter)
	next, hasNext := controller.NextChange(s.view.Registry, s.placement, downtime, replaceAfter)

	for i, g := range s.view.Groups {
		if blockers := s.blockers(g); len(blockers) > 0 { // elections and lag follow from that, and would implicate healthy nodes
			v.addGroup(g, Blocked, "", blockers...)
			continue
		}

		isTakingOver := g.Replicas[g.Leader].TakingOver
		switch down := s.view.Absent(g.Voters); {
		case (g.Leader == 0 || isTakingOver) && g.HasQuorum():
			if !g.IsSplitTarget() || g.Format >= codec.ServedFormat { // else it has no queues yet, and its first election is part of the split
				v.addGroup(g, Electing, "")
			}
		case len(g.Voters) == 0:
			v.addGroup(g, NoReplica, "")
		case g.Leader == 0:
			v.addGroup(g, NoQuorum, "", down...)
			v.merge(g, needsQuorum)
		case len(g.Voters)-len(down) < g.Wanted():
			v.addGroup(g, UnderReplicated, fmt.Sprintf("%d of %d replicas", len(g.Voters)-len(down), g.Wanted()), down...)
			v.merge(g, s.explain(g, waits[i]))
		case len(g.Learners) > 0:
			v.addGroup(g, Rebalancing, s.describeCopy(g, g.Learners[0]).Detail)
		case len(g.Voters) > g.Wanted(), hasNext && next.Shard == g.Shard:
			v.addGroup(g, Rebalancing, "")
		}

		if behind := g.Lagging(); g.Leader != 0 && !isTakingOver && len(behind) > 0 {
			v.addGroup(g, Lagging, "", behind...)
		}
	}
}

// blockers returns the voters that respond but cannot store an entry, if the group has a quorum only with them.
func (s *Survey) blockers(g *survey.Group) []topology.NodeID {
	isBlocked := func(id topology.NodeID) bool {
		n := s.view.Reports[id]
		return n != nil && (n.DiskStall > 0 || len(n.Tied) > 0)
	}
	works := func(id topology.NodeID) bool { return s.view.Responds(id) && !isBlocked(id) }

	if !g.HasQuorum() || topology.HasQuorum(g.Electors(), works) {
		return nil
	}
	return survey.Filter(g.Electors(), isBlocked)
}

// controllerTimers returns the downtimes that the controller has measured, and its --replace-after. If it does not report them, this
// node's are the best estimate.
func (s *Survey) controllerTimers() (downtime func(topology.NodeID) time.Duration, replaceAfter time.Duration) {
	var r survey.Condition
	for _, id := range []topology.NodeID{s.view.Self, s.view.Home().Leader} {
		if s.view.Responds(id) && s.view.Reports[id].ReplaceAfter > 0 {
			r = s.view.Reports[id].Condition
		}
	}

	seconds := func(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }
	return func(id topology.NodeID) time.Duration { return seconds(r.Downtimes[id]) }, seconds(r.ReplaceAfter)
}

var needsQuorum = waitFor(ForQuorum, "repair needs a leader and a quorum to copy from")

// explain says what the repair of a group waits for.
func (s *Survey) explain(g *survey.Group, w placement.Wait) Problem {
	switch home := s.view.Home(); {
	case s.view.Registry.Version == 0:
		return waitFor(ForRegistry, "repair needs the node registry, which the cluster creates as soon as shard 0 serves")
	case home != g && (home.Leader == 0 || !home.HasQuorum()):
		return waitFor(ForQuorum, "repair needs a leader and a quorum in %s, which stores the node registry", home.Shard.Name())
	}

	switch w.For {
	case placement.Quorum:
		return needsQuorum
	case placement.SpareNode:
		return waitFor(ForSpareNode, "there is no spare node: every node that is up and stays already has a replica")
	case placement.GracePeriod:
		_, period := s.controllerTimers()
		return waitFor(ForGracePeriod, "node %d is replaced in %v unless it returns (--replace-after %v)",
			w.Node, w.Left.Round(time.Second), period)
	case placement.Copy:
		return s.describeCopy(g, w.Node)
	case placement.Turn:
		return waitFor(ForProgress, "the repair starts as soon as the changes ahead of it are complete")
	}
	return waitFor(ForDetection, "the controller is still connected to all voters")
}

func (s *Survey) describeCopy(g *survey.Group, to topology.NodeID) Problem {
	switch n := s.view.Reports[to]; {
	case n == nil:
		return waitFor(ForTarget, "the copy to node %d waits for that node", to)
	case n.LowDisk || n.Crowded:
		return waitFor(ForDiskSpace, "the copy to node %d needs free disk space there", to)
	}

	copied := 0.0
	if i := slices.IndexFunc(g.Moves, func(m replica.ReplicaMove) bool { return m.To == to }); i >= 0 {
		copied = g.Moves[i].Copied
	}
	return waitFor(ForProgress, "a copy to node %d is in progress (%.0f %%)", to, 100*copied)
}

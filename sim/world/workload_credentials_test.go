package world

import (
	"testing"
	"time"

	"sqsd/sim/internal/engine"
)

func TestReturnedNodeVotesBeforeCredentialsAreSplit(t *testing.T) {
	plan := testClusterPlan(4, 1, 1<<20, 4096)
	plan.cluster.placement = placementPlan{replicas: 3, replaceAfter: time.Second}
	plan.editsProfiles = true
	s := startTestCluster(t, plan)
	s.faults.stopped = true
	s.settings.edit.start(s.World)
	s.Until(s.Now()+settling, nil)

	returning := s.machine(4)
	returning.crash("power loss")
	if !s.Until(s.Now()+2*replacementNoticed, func() bool { return s.seen.Registry.Latest.IsReplaced(returning.metadata.Node) }) {
		t.Fatal("the node is not replaced")
	}

	returning.start()
	returning.control.stalledUntil = s.Now() + 3*voteTime
	s.Until(s.Now()+recoveryTime, returning.isSound)
	if v := engine.Catch(func() { s.settings.edit.finish(s.World) }); v != nil {
		t.Error(v)
	}
}

package world

import (
	"testing"
	"time"

	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

func TestVoterWithFullDiskParticipatesIfOthersArePartitioned(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
	s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	s.processes[2].shorten(replica.SpaceFull, engine.Forever/2)
	s.network.partition(func(from, to int) bool { return from+to == 1 })
	s.Until(s.Now()+10*time.Second, nil)
	op := s.askAt(2, &wire.TagQueueRequest{QueueRef: refTo("q"), Tags: wire.Pairs{{Name: "key-0", Value: "v"}}})
	if s.Until(s.Now()+time.Minute, func() bool { return op.ended }); op.Unknown || op.Err != nil {
		t.Errorf("a write failed: %v", op.unavailable)
	}
}

func TestSplitCompletesOnlyAfterDeletedQueueWindow(t *testing.T) {
	plan := testClusterPlan(3, 2, 1<<20, 4096)
	plan.cluster.later, plan.cluster.spares, plan.cluster.limits.DeletedQueueWindow = 1, 0, 60_000
	name := plan.cluster.nameToLeave("q")
	plan.work.queues = []string{name}
	s := startTestCluster(t, plan)
	s.call(t, &wire.CreateQueueRequest{QueueName: name})
	s.call(t, &wire.DeleteQueueRequest{QueueRef: refTo(name)})
	deleted := s.Now()
	s.faults.inject(FaultEvent{Kind: faultAddShards, Node: 1, Count: 2})
	if !s.Until(s.Now()+2*time.Minute, func() bool { return s.splits.settled[1] != engine.Forever }) || s.Now() < deleted+59*time.Second {
		t.Errorf("the split is complete %v after the deletion, want a little over a minute", s.splits.settled[1]-deleted)
	}
}

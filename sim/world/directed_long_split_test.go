package world

import (
	"fmt"
	"testing"
	"time"

	"sqsd/wire"
)

func TestSplitMayExceedTimeLimitWhileCopying(t *testing.T) {
	skipIfShort(t)
	plan := testClusterPlan(3, 2, 1<<20, 4096)
	plan.cluster.later, plan.cluster.spares, plan.cluster.chunk = 1, 0, 200
	plan.Chaos, plan.link.Latency = 0, 40*time.Millisecond
	name := "q0"
	for i := 1; plan.sharding().Owner(name, 2) != 1; i++ {
		name = fmt.Sprintf("q%d", i)
	}
	plan.work.queues = []string{name}
	s := startTestCluster(t, plan)
	s.call(t, &wire.CreateQueueRequest{QueueName: name})
	for i := range 900 {
		body := fmt.Sprintf("m-0-%d-%0200d", i, 0)
		s.call(t, &wire.SendMessageRequest{QueueRef: refTo(name), NewMessage: wire.NewMessage{MessageBody: body}})
	}
	s.faults.inject(FaultEvent{Kind: faultAddShards, Node: 1, Count: 2})
	start := s.Now()
	s.splits.finish()
	if took := s.Now() - start; took <= 4*recoveryTime {
		t.Errorf("the split took only %v, want a copy that outlasts the time limit", took)
	}
}

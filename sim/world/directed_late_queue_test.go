package world

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sqsd/node/task/hook"
	"sqsd/wire"
)

func TestQueueArrivingAfterNextSplitMigratesAgain(t *testing.T) {
	plan := testClusterPlan(3, 4, 1<<20, 4096)
	plan.cluster.later, plan.cluster.spares, plan.cluster.chunk = 3, 0, 200
	plan.link.Latency = 20 * time.Millisecond // so that the first copy outlasts the next two splits
	// Only the controller of an older release splits a shard that still receives queues.
	early := slices.IndexFunc(hookKinds, func(k hookKind) bool { return k.point == hook.EarlySplit })
	plan.hooks = []enabledHook{{&hookKinds[early], 100}}
	name := "q0"
	for i := 1; plan.sharding().Owner(name, 4) != 3; i++ {
		name = fmt.Sprintf("q%d", i)
	}
	plan.work.queues = []string{name}
	s := startTestCluster(t, plan)
	s.call(t, &wire.CreateQueueRequest{QueueName: name})
	for i := range 100 {
		body := fmt.Sprintf("m-0-%d-%0200d", i, 0)
		s.call(t, &wire.SendMessageRequest{QueueRef: refTo(name), NewMessage: wire.NewMessage{MessageBody: body}})
	}
	s.faults.inject(FaultEvent{Kind: faultAddShards, Node: 1, Count: 4})
	s.Until(s.Now()+time.Minute, func() bool { return s.splits.gives[1] == s.shards() })
	if len(s.splits.cutovers.frozen) > 0 {
		t.Fatal("the queue has arrived before its new shard was split")
	}
	s.splits.finish()
	s.Until(s.Now()+settling, nil)
	if at := s.call(t, &wire.GetQueueURLRequest{QueueName: name}).At; at.Shard != 3 {
		t.Errorf("the queue is in shard %d, want 3", at.Shard)
	}
}

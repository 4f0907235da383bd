package world

import (
	"testing"
	"time"

	"sqsd/wire"
)

func TestNewNodeServesAnAddedShardBeforeItsFirstGossip(t *testing.T) {
	name := inShards(2, "")[1]
	for _, req := range []wire.Request{&wire.GetQueueURLRequest{QueueName: name}, &wire.ListQueuesRequest{}} {
		plan := testClusterPlan(3, 2, 1<<20, 4096, name)
		plan.cluster.later, plan.cluster.spares = 1, 1
		s := startTestCluster(t, plan)
		s.call(t, &wire.CreateQueueRequest{QueueName: name})
		s.faults.inject(FaultEvent{Kind: faultAddShards, Node: 1, Count: 2})
		s.splits.finish()
		s.Until(s.Now().Truncate(time.Second)+1100*time.Millisecond, nil) // gossip is aligned to the clock, and next due in 300 ms
		s.faults.inject(FaultEvent{Kind: faultJoin, Node: 4})
		joined := s.processes[3]
		s.Until(s.Now()+time.Second, func() bool { return joined.open && joined.daemon.Settings.View().Known })
		if joined.daemon.Host.Shards() > 1 {
			t.Fatal("the new node already knows the added shard")
		}
		op := s.askAt(3, req)
		s.Until(s.Now()+100*time.Millisecond, func() bool { return op.ended })
		if !op.ended || op.Response == nil {
			t.Errorf("%s has no response after 100 ms", req.Action())
		}
	}
}

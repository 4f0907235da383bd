package world

import (
	"fmt"
	"testing"
	"time"

	"sqsd/node/queue"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// A task moves one FIFO group from shard 0 to a queue that a split takes from shard 1 to shard 3. A backup meets the held messages.
func TestMoveTaskKeepsItsOrderWhenItsRouteChanges(t *testing.T) {
	skipIfShort(t)
	names := inShards(4, ".fifo")
	dead, target := names[0], names[3]
	plan := testClusterPlan(3, 4, 1<<20, 4096, dead, target)
	plan.cluster.later, plan.cluster.spares, plan.scenarios = 2, 0, true
	s := startTestCluster(t, plan)
	s.splits.slowDetour = 500 * time.Millisecond
	held := false
	s.on.Probed.Subscribe(func(e event.Probe) { held = held || e.Name == queue.ProbeTransferHeld })

	fifo := wire.Pairs{{Name: wire.AttrFIFOQueue, Value: "true"}}
	policy := wire.RedrivePolicy{TargetARN: arnOf(dead), MaxReceiveCount: 10}
	s.call(t, &wire.CreateQueueRequest{QueueName: dead, Attributes: fifo})
	s.call(t, &wire.CreateQueueRequest{QueueName: target, Attributes: fifo.With(wire.AttrRedrivePolicy, policy.String())})
	for i := range 200 {
		m := wire.NewMessage{MessageBody: fmt.Sprint("m-0-", i), MessageGroupID: "g", MessageDeduplicationID: fmt.Sprint(i)}
		s.call(t, &wire.SendMessageRequest{QueueRef: refTo(dead), NewMessage: m})
	}
	s.faults.inject(FaultEvent{Kind: faultAddShards, Node: 1, Count: 4})
	s.Until(s.Now()+time.Minute, func() bool { return s.splits.gives[1] == 4 })
	s.call(t, &wire.StartMessageMoveTaskRequest{
		Source: dead, SourceARN: arnOf(dead), Destination: target, DestinationARN: arnOf(target), MaxNumberOfMessagesPerSecond: wire.Int(30),
	})
	if !s.Until(s.Now()+time.Minute, func() bool { return held }) {
		t.Fatal("no transfer was held")
	}
	s.backups.start(s.processes[0])
	if v := s.finish(); v != nil {
		t.Fatal(v)
	}
}

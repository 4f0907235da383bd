package world

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"sqsd/node/control/membership"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/wire"
)

// beforeSplit returns a cluster whose only shard is on three nodes, and can be split once.
func beforeSplit(t *testing.T, nodes int) *testCluster {
	t.Helper()
	plan := testClusterPlan(nodes, 2, 1<<20, 4096)
	plan.cluster.later, plan.cluster.placement = 1, placementPlan{replicas: 3, replaceAfter: time.Hour}
	s := startTestCluster(t, plan)
	s.Until(s.Now()+recoveryTime, nil)
	return s
}

func (s *testCluster) splitOnce(t *testing.T) {
	t.Helper()
	s.faults.inject(FaultEvent{Kind: faultAddShards, Node: s.voters(0)[0], Count: 2})
	if s.Until(s.Now()+recoveryTime, nil); s.splits.settled[1] > s.Now() {
		t.Fatal("the split is not complete")
	}
}

func TestStoppingNodeDoesNotLeadNewShard(t *testing.T) {
	s := beforeSplit(t, 3)
	p := s.machine(replica.PreferredLeader(1, s.voters(0)))
	p.tasks.Go(func() { _ = p.daemon.Host.TransferLeadership(context.Background()) })
	if s.splitOnce(t); p.leads(1) {
		t.Errorf("node %d leads a shard that was added during its shutdown", p.id)
	}
}

func TestKeyChangeViaStaleNodeReachesNewShard(t *testing.T) {
	s := beforeSplit(t, 4)
	p := s.processes[slices.IndexFunc(s.processes, func(p *process) bool { return !slices.Contains(s.voters(0), p.id) })]
	p.crash("down during the split")
	s.splitOnce(t)
	deliver := s.network.deliver
	s.network.deliver = func(to, from topology.NodeID, boot uint64, shard topology.ShardID, frame []byte) {
		if to != p.id || shard != membership.FrameShard { // no peer has told it of the new registry yet
			deliver(to, from, boot, shard, frame)
		}
	}
	p.start()
	if s.Until(s.Now()+time.Second, nil); p.daemon.Host.Shards() != 1 {
		t.Fatalf("node %d has heard of the split", p.id)
	}
	s.keys.latest++
	s.operator.runAt(p, "key create", commandTimeout, s.keys.create("operator"), func(error) {})
	if !s.Until(s.Now()+commandTimeout, func() bool { return s.keys.valid == 1 }) {
		t.Fatal("the change was not acknowledged")
	}
	if has := s.keys.applied[1].version; has != 1 {
		t.Errorf("the new shard has version %d of the user database at the acknowledgement, want 1", has)
	}
}

func TestNodeRestartedAfterSplitDeduplicatesRetry(t *testing.T) {
	s := beforeSplit(t, 3)
	name := "q0"
	for i := 1; s.plan.sharding().Owner(name, 2) != 1; i++ {
		name = fmt.Sprintf("q%d", i)
	}
	s.call(t, &wire.CreateQueueRequest{QueueName: name})
	send := func() wire.Request {
		return &wire.SendMessageRequest{QueueRef: refTo(name), NewMessage: wire.NewMessage{MessageBody: "m-0-1"}}
	}
	first, sent, p := s.call(t, send()), s.Now(), s.machine(3)
	first.Unknown = true // as if the response had been lost
	s.faults.inject(FaultEvent{Kind: faultAddShards, Node: 1, Count: 2})
	s.Until(sent+retryWindow, func() bool { return s.splits.settled[1] <= s.Now() })
	s.faults.inject(FaultEvent{Kind: faultStop, Node: p.id, Duration: time.Second})
	if !s.Until(sent+retryWindow, func() bool { return p.startedAt > s.splits.settled[1] && p.open && p.daemon.Host.Settled() == 2 }) {
		t.Fatal("the node has not restarted within the retry window")
	}
	retry := s.client.perform(Step{Number: s.clients.numbers, Node: p.id, Attempt: 2, Of: first.ID, Request: send()}, func() {})
	if s.Until(s.Now()+recoveryTime, func() bool { return retry.ended }); !reflect.DeepEqual(retry.Response, first.Response) {
		t.Errorf("the retry got %+v, %v; want the first response, %+v", retry.Response, retry.Err, first.Response)
	}
}

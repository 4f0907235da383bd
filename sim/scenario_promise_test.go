package sim

import (
	"context"
	"slices"
	"testing"
	"time"

	"sqsd/node"
	"sqsd/node/membership"
)

// beforeSplit returns a cluster whose only shard is on three nodes, and can be split once.
func beforeSplit(t *testing.T, nodes int) *scenario {
	t.Helper()
	plan := scenarioPlan(nodes, 2, 1<<20, 4096)
	plan.cluster.later, plan.cluster.placement = 1, placementPlan{replicas: 3, replaceAfter: time.Hour}
	s := playScenario(t, plan)
	s.Until(s.Now()+recoveryTime, nil)
	return s
}

func (s *scenario) splitOnce(t *testing.T) {
	t.Helper()
	s.faults.inject(FaultEvent{Kind: faultAddShards, Node: s.voters(0)[0], Count: 2})
	if s.Until(s.Now()+recoveryTime, nil); s.splits.settled[1] > s.Now() {
		t.Fatal("the split is not complete")
	}
}

func TestStoppingNodeDoesNotLeadNewShard(t *testing.T) {
	s := beforeSplit(t, 3)
	p := s.machine(node.PreferredLeader(1, s.voters(0)))
	p.tasks.Go(func() { _ = p.daemon.Host.TransferLeadership(context.Background()) })
	if s.splitOnce(t); p.leads(1) {
		t.Errorf("node %d leads a shard that was added during its shutdown", p.id)
	}
}

func TestKeyChangeReachesShardUnknownToItsNode(t *testing.T) {
	s := beforeSplit(t, 4)
	p := s.processes[slices.IndexFunc(s.processes, func(p *process) bool { return !slices.Contains(s.voters(0), p.id) })]
	p.crash("down during the split")
	s.splitOnce(t)
	deliver := s.network.deliver
	s.network.deliver = func(to, from node.NodeID, boot uint64, shard node.ShardID, frame []byte) {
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

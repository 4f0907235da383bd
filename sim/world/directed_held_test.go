package world

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"sqsd/node/topology"
	"sqsd/sim/internal/event"
	"sqsd/wire"
)

// After a suspend, a node responds at once to all the heartbeats that arrived meanwhile.
func TestResumedNodeIsNotResentEntriesPerHeartbeat(t *testing.T) {
	s := newTestCluster(t, 5, 1, 1<<20, 4096, "q")
	s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	s.Until(s.Now()+5*time.Second, nil)
	p := s.processes[4]
	copies := 0
	deliver := s.network.deliver
	s.network.deliver = func(to, from topology.NodeID, boot uint64, shard topology.ShardID, frame []byte) {
		if m, _ := event.ReadRaftMessage(event.Replica{}, frame); to == p.id && m.Kind == raftpb.MsgApp {
			if p.paused {
				return // the leader must probe the node's log position
			}
			copies++
		}
		deliver(to, from, boot, shard, frame)
	}
	p.pause(6 * time.Second)
	s.leader().crash("test")
	s.Until(s.Now()+recoveryTime, s.led)
	s.sendSome(t)
	leader := s.leader().members[0].replica
	if !s.Until(s.Now()+recoveryTime, func() bool {
		return !p.paused && p.members[0].replica.Status().Applied == leader.Status().Applied
	}) {
		t.Fatal("it does not catch up")
	}
	if copies == 0 || copies > 4 {
		t.Errorf("its entries came %d times", copies)
	}
}

package world

import (
	"testing"
	"time"

	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/wire"
)

// leader returns the latest observed leader of shard 0.
func (s *testCluster) leader() *process { return s.processes[s.seen.Leaders.Latest[0]-1] }

func TestLeaderIsSuspendedWhileConfirmingRead(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	s.Until(s.Now()+5*time.Second, nil)
	old := s.leader()
	s.faults.waiting[onRead] = true
	s.askAt(int(old.id)%3, &wire.ListQueuesRequest{})
	s.Until(s.Now()+time.Second, nil)
	if !s.faults.waiting[onRead] {
		t.Fatal("what another node is asked counts")
	}
	s.askAt(int(old.id)-1, &wire.GetQueueURLRequest{QueueName: "q"})
	if !s.Until(s.Now()+100*time.Millisecond, func() bool { return old.paused }) {
		t.Fatal("the leader goes on")
	}
	if p := s.faults.outdated(); p != nil {
		t.Errorf("node %d is taken for outdated before another one leads", p.id)
	}
	s.faults.injectOrDefer(FaultEvent{Kind: faultPowerLoss, Times: make([]time.Duration, len(s.processes))})
	if !s.Until(s.Now()+recoveryTime, func() bool { return s.leader() != old }) || !old.paused {
		t.Errorf("node %d leads, the suspended node is paused: %v", s.leader().id, old.paused)
	}
	if p := s.faults.outdated(); p != old {
		t.Error("the suspended node is not known to be outdated")
	}
	if n := s.probes[faultPowerLoss.probe()]; n > 0 {
		t.Error("something else has gone wrong meanwhile")
	}
	if !s.Until(s.Now()+recoveryTime, func() bool { return !old.paused }) || s.faults.outdated() != nil {
		t.Error("the leader is suspended for good")
	}
}

func TestSnapshotSenderTransfersLeadershipDuringWrite(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
	s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	s.Until(s.Now()+5*time.Second, nil)
	sender := s.leader()
	s.faults.waiting[onSnapshot] = true
	s.faults.inject(FaultEvent{Kind: faultJoin, Node: 4})
	joins := s.processes[3]
	if !s.Until(s.Now()+recoveryTime, func() bool { return joins.disk.StalledUntil > 0 }) {
		t.Fatal("the device of the node that joins is never slow")
	}
	if !s.Until(s.Now()+recoveryTime, func() bool { return s.leader() != sender }) || s.probes[faultStop.probe()] != 1 {
		t.Error("the sender leads on")
	}
	installed := func() bool { return joins.restored[0] > 0 }
	if s.probes[replica.ProbeSnapshotStaleTerm] == 0 && !s.Until(s.Now()+recoveryTime, installed) {
		t.Error("the snapshot is neither refused nor installed")
	}
}

func TestOnlyOneClockIsWrongAtATime(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	s.Until(s.Now()+5*time.Second, nil)
	old := s.leader()
	wrong := topology.NodeID(int(old.id)%3 + 1)
	s.faults.inject(FaultEvent{Kind: faultBadClock, Node: wrong, Skew: 2 * time.Second, Duration: 10 * time.Second})
	s.faults.inject(FaultEvent{Kind: faultBadClock, Node: old.id, Skew: 2 * time.Second, Duration: 10 * time.Second})
	s.Until(s.Now()+6*time.Second, nil)
	if s.leader().id == wrong {
		t.Error("the node with the wrong clock leads")
	}
	if n := s.probes[faultBadClock.probe()]; n != 1 {
		t.Errorf("%d clocks went wrong, want one", n)
	}
}

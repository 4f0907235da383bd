package world

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/wire"
)

// newSites has one shard on three nodes, and a spare. The given machine is 80 ms from all others. Node 3 is in zone a.
func newSites(t *testing.T, far topology.NodeID, leaderZones ...string) *testCluster {
	plan := testClusterPlan(3, 1, 1<<20, 4096, "q")
	plan.cluster.tick = replica.DefaultConfig().Tick
	plan.cluster.spares = 1
	plan.cluster.placement.zones = 3
	plan.cluster.leaderZones = leaderZones

	s := startTestCluster(t, plan)
	for _, p := range s.processes {
		s.network.link(far, p.id).Latency += 40 * time.Millisecond
		s.network.link(p.id, far).Latency += 40 * time.Millisecond
	}
	for _, p := range s.cluster() { // a node remembers the shortest round trips since its start
		s.faults.inject(FaultEvent{Kind: faultCrash, Node: p.id, Duration: time.Second})
	}
	s.Until(s.Now()+30*time.Second, nil)
	s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	return s
}

// sendUntil sends 500 messages a second until done returns true, and reports whether that took less than ten seconds.
func (s *testCluster) sendUntil(done func() bool) bool {
	for end := s.Now() + 10*time.Second; s.Now() < end; {
		s.ask(&wire.SendMessageRequest{QueueRef: refTo("q"), NewMessage: wire.NewMessage{MessageBody: fmt.Sprint(s.Now())}})
		if s.Until(s.Now()+2*time.Millisecond, done) {
			return true
		}
	}
	return false
}

func TestBusyShardReturnsToAFarLeaderZone(t *testing.T) {
	s := newSites(t, 3, "a")
	far := s.processes[2]

	s.faults.inject(FaultEvent{Kind: faultCrash, Node: far.id, Duration: 3 * time.Second})
	if !s.sendUntil(func() bool { return far.alive && far.leads(0) }) {
		t.Error("the shard is still led from outside its leader zone")
	}
}

func TestBusyShardPromotesAFarLearner(t *testing.T) {
	s := newSites(t, 4)

	s.faults.inject(FaultEvent{Kind: faultJoin, Node: 4})
	if !s.sendUntil(func() bool { return slices.Contains(s.voters(0), 4) }) {
		t.Errorf("the voters are still %v", s.voters(0))
	}
}

// While a near site is down, the far one does not count as distant.
func TestLeadersStayInTheirZonesWhileANearSiteIsDown(t *testing.T) {
	s := newSites(t, 3, "b", "c")
	far := s.processes[2]

	s.faults.inject(FaultEvent{Kind: faultCrash, Node: 2, Duration: time.Minute})
	if s.Until(s.Now()+2*time.Minute, func() bool { return far.leads(0) }) {
		t.Errorf("the far node leads at %v", s.Now())
	}
}

package world

import (
	"testing"
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
)

func TestNodesOutsideCoreStayFaulty(t *testing.T) {
	for seed := range scaled[uint64](40, 12) {
		s := newTestCluster(t, 5, 1, 1<<20, 4096)
		s.plan.Seed, s.plan.core = seed, []topology.NodeID{1, 3, 4}
		s.processes[1].crash("test")
		s.faults.restart(s.processes[1], time.Millisecond)
		s.faults.heal(s.plan.inCore)
		s.faults.keepOut(s.plan.inCore)
		s.Until(s.Now()+100*time.Millisecond, nil)
		if s.processes[1].alive {
			t.Fatal("what was down before the core healed starts again")
		}
		p, heard := s.processes[4], true
		for _, id := range s.plan.core {
			heard = heard && !s.network.Links[4][id-1].Blocked && !s.network.Links[id-1][4].Blocked
		}
		if p.alive && !p.paused && heard && p.disk.Space() == replica.SpaceOK {
			t.Errorf("seed %d: a node outside of the core works", seed)
		}
	}
}

func TestUnavailableCoreIsReported(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	s.plan.core = []topology.NodeID{1, 2}
	s.network.deliver = func(topology.NodeID, topology.NodeID, uint64, topology.ShardID, []byte) {} // drop all frames
	if v := engine.Catch(func() { corePhase(s.World) }); v == nil || v.Guarantee != model.Live {
		t.Errorf("a core whose nodes do not hear each other breaks %v, want %s", v, model.Live)
	}
}

func TestCoreIsMajority(t *testing.T) {
	for _, c := range []struct {
		core []topology.NodeID
		ok   bool
	}{
		{nil, true}, {[]topology.NodeID{1, 3}, true}, {[]topology.NodeID{1}, false}, {[]topology.NodeID{2, 2}, false},
		{[]topology.NodeID{1, 4}, false},
	} {
		plan := quietPlan(1, 3)
		plan.faultFree, plan.cluster.spares, plan.core = false, 0, c.core
		if err := plan.checkCore(); (err == nil) != c.ok {
			t.Errorf("core %v: %v, want it taken: %v", c.core, err, c.ok)
		}
	}
}

package world

import (
	"slices"
	"testing"
	"time"

	"sqsd/node/replica"
)

func TestStoppingLeaderTransfersLeadership(t *testing.T) {
	for _, c := range []struct {
		name string
		down int // nodes that are down already
	}{{"to one of two", 0}, {"to the only other one", 1}} {
		t.Run(c.name, func(t *testing.T) {
			s := newTestCluster(t, 3, 1, 1<<20, 4096)
			leads := func(p *process) bool { return p.leads(0) }
			if c.down > 0 {
				s.processes[slices.IndexFunc(s.processes, func(p *process) bool { return p.alive && !leads(p) })].crash("test")
			}
			p := s.processes[slices.IndexFunc(s.processes, leads)]
			left := false
			p.event(0, func() { p.members[0].replica.PrepareStop(func() { left = true }) })
			if !s.Until(s.Now()+4*s.plan.cluster.tick, func() bool { return left }) {
				t.Fatal("the leadership is not transferred")
			}
			p.crash("test")
			if !s.Until(s.Now()+4*s.plan.cluster.tick, s.led) {
				t.Error("nobody leads")
			}
		})
	}
}

func TestLeaderWithoutPeersDoesNotTransferLeadership(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	p := s.processes[slices.IndexFunc(s.processes, func(p *process) bool { return p.leads(0) })]
	for _, q := range s.processes[:s.plan.cluster.nodes] {
		if q != p {
			q.crash("test")
		}
	}
	left := false
	p.event(0, func() { p.members[0].replica.PrepareStop(func() { left = true }) })
	within := time.Duration(2*s.plan.cluster.electionTicks+2) * s.plan.cluster.tick
	if !s.Until(s.Now()+within, func() bool { return left }) {
		t.Errorf("it waits for more than %v", within)
	}
}

func TestStoppingNodeDeclinesLeadership(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	preferred := s.processes[0]
	s.Until(s.Now()+recoveryTime, func() bool { return preferred.leads(0) })
	preferred.event(0, func() { preferred.members[0].replica.PrepareStop(func() {}) })
	s.Until(s.Now()+time.Second, func() bool { return !preferred.leads(0) })
	s.probes[replica.ProbeLeadershipToPreferred] = 0
	if s.Until(s.Now()+4*recoveryTime, func() bool { return preferred.leads(0) }) {
		t.Error("it leads again")
	}
	if offers := s.probes[replica.ProbeLeadershipToPreferred]; offers > 0 {
		t.Errorf("leadership was offered to it %d times, and each time the shard could not propose", offers)
	}
}

func TestDrainedNodeLeadsOnlyIfNoOtherCan(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	preferred := s.processes[0]
	leads := func() bool { return preferred.leads(0) }
	s.Until(s.Now()+recoveryTime, leads)
	preferred.setDrained(true)
	if !s.Until(s.Now()+recoveryTime, func() bool { return s.led() && !leads() }) {
		t.Fatal("it does not transfer leadership")
	}
	s.probes[replica.ProbeLeadershipToPreferred] = 0
	if s.Until(s.Now()+4*recoveryTime, leads) || s.probes[replica.ProbeLeadershipToPreferred] > 0 {
		t.Error("it is to lead again")
	}
	for _, p := range s.processes[1:3] {
		p.setDrained(true)
	}
	s.processes[1+slices.IndexFunc(s.processes[1:3], func(p *process) bool { return p.leads(0) })].crash("test")
	if !s.Until(s.Now()+recoveryTime, s.led) {
		t.Error("nobody leads, because all are drained")
	}
	preferred.setDrained(false)
	if !s.Until(s.Now()+recoveryTime, leads) {
		t.Error("it does not lead again")
	}
}

package world

import (
	"slices"
	"testing"
	"time"

	"sqsd/node/replica"
	"sqsd/wire"
)

// newBalancedCluster has production's timing, and one shard for each node, which that node leads.
func newBalancedCluster(t *testing.T, nodes int) *testCluster {
	plan := testClusterPlan(nodes, nodes, 1<<20, 4096, "q")
	plan.cluster.tick, plan.cluster.spares, plan.disk.latency = replica.DefaultConfig().Tick, 0, time.Millisecond
	s := startTestCluster(t, plan)
	s.Until(s.Now()+10*time.Second, nil)
	s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	return s
}

// slowness slows a machine down for a minute.
type slowness func(*testCluster, *process)

func stalls(stalledMillis, periodMillis int) slowness {
	return func(s *testCluster, p *process) {
		times := []time.Duration{time.Duration(stalledMillis) * time.Millisecond, time.Duration(periodMillis-stalledMillis) * time.Millisecond}
		s.faults.inject(FaultEvent{Kind: faultStutter, Node: p.id, Times: times, Duration: time.Minute})
	}
}

func slowSyncs(s *testCluster, p *process) {
	s.faults.inject(FaultEvent{Kind: faultStall, Node: p.id, Duration: time.Minute})
	for at := time.Duration(0); at < time.Minute; at += 300 * time.Millisecond {
		s.After(at, func() {
			s.askAt(2, &wire.TagQueueRequest{QueueRef: wire.QueueRef{Name: "q"}, Tags: wire.Pairs{{Name: "k", Value: "v"}}})
		})
	}
}

func slowLinks(by time.Duration) slowness {
	return func(s *testCluster, p *process) {
		for _, q := range s.processes {
			s.network.link(p.id, q.id).Latency += by
			s.After(time.Minute, func() { s.network.link(p.id, q.id).Latency -= by })
		}
	}
}

func TestSlowNodesYieldLeadershipUntilRecovered(t *testing.T) {
	skipIfShort(t)
	for _, c := range []struct {
		name, cause string
		slow        slowness
	}{
		{"long stalls", "process", stalls(3000, 6000)},
		{"mostly stalled", "process", stalls(800, 1000)},
		{"short stalls", "process", stalls(200, 400)},
		{"throttling", "process", stalls(80, 100)},
		{"disk", "disk", slowSyncs},
		{"links", "network", slowLinks(100 * time.Millisecond)},
	} {
		for _, nodes := range []int{3, 5} {
			t.Run(c.name, func(t *testing.T) {
				s := newBalancedCluster(t, nodes)
				minority := s.processes[:nodes/2]
				for _, p := range minority {
					c.slow(s, p)
				}
				s.Until(s.Now()+25*time.Second, nil)
				leads := func(p *process) bool { return slices.ContainsFunc(s.groups(), p.leads) }
				if s.Until(s.Now()+35*time.Second, func() bool { return slices.ContainsFunc(minority, leads) }) {
					t.Errorf("a slow node of %d leads at %v", nodes, s.Now())
				}
				for _, p := range s.processes {
					if got := p.daemon.Fitness.SlowNodes(); len(got) != len(minority) || got[1] != c.cause {
						t.Errorf("node %d of %d reports %v, want a slow %s on %d nodes", p.id, nodes, got, c.cause, len(minority))
					}
				}
				if !s.Until(s.Now()+30*time.Second, func() bool { return minority[0].leads(0) }) {
					t.Errorf("node 1 of %d has not regained its shard", nodes)
				}
			})
		}
	}
}

func TestUniformOrMinorSlownessDoesNotTransferLeadership(t *testing.T) {
	for _, c := range []struct {
		name  string
		nodes int
		slow  slowness
	}{
		{"all stall", 3, stalls(200, 400)},
		{"all disks", 3, slowSyncs},
		{"all links", 3, slowLinks(50 * time.Millisecond)},
		{"one stall", 1, stalls(400, 60_000)},
		{"another zone", 1, slowLinks(10 * time.Millisecond)},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newBalancedCluster(t, 3)
			before := s.seen.Leaders.Elections
			for _, p := range s.processes[:c.nodes] {
				c.slow(s, p)
			}
			named := s.processes[0].daemon.Fitness.SlowNodes
			if s.Until(s.Now()+time.Minute, func() bool { return len(named()) > 0 || s.seen.Leaders.Elections > before }) {
				t.Errorf("%d elections and the slow nodes %v, want none", s.seen.Leaders.Elections-before, named())
			}
		})
	}
}

func TestSlowNodeLeadsIfAllOthersAreDrained(t *testing.T) {
	s := newBalancedCluster(t, 3)
	stalls(200, 400)(s, s.processes[0])
	s.Until(s.Now()+20*time.Second, nil)
	for _, p := range s.processes[1:] {
		p.setDrained(true)
	}
	s.Until(s.Now()+10*time.Second, nil)
	if s.Until(s.Now()+20*time.Second, func() bool { return !s.processes[0].leads(0) }) {
		t.Error("the slow node does not lead")
	}
}

func TestStallDoesNotCountTowardProbation(t *testing.T) {
	s := newBalancedCluster(t, 3)
	p := s.processes[0]
	stalls(200, 400)(s, p)
	s.Until(s.Now()+61*time.Second, nil)
	p.pause(20 * time.Second)
	if s.Until(s.Now()+28*time.Second, func() bool { return !p.daemon.Fitness.IsSlow(1) }) {
		t.Errorf("the probation ended at %v", s.Now())
	}
}

func TestCrashLoopingNodeRegainsLeadershipWithExponentialBackoff(t *testing.T) {
	s := newBalancedCluster(t, 3)
	for _, want := range []time.Duration{0, 9 * time.Second, 19 * time.Second, 38 * time.Second} {
		s.faults.inject(FaultEvent{Kind: faultCrash, Node: 1, Duration: 5 * time.Second})
		restarted := s.Now() + 5*time.Second
		s.Until(restarted+time.Minute, func() bool { return s.processes[0].leads(0) })
		if got := s.Now() - restarted; got < want || got > want+4*time.Second {
			t.Errorf("the node leads %v after its restart, want about %v", got, want)
		}
		s.Until(s.Now()+time.Second, nil)
	}
}

// Round trips to a stalling node are long only for its peers, so they must not conclude that their own network is slow.
func TestStallingPeersDoNotMakeANodeSlow(t *testing.T) {
	for _, nodes := range []int{2, 3} {
		for i, slow := range []slowness{stalls(800, 1000), stalls(3000, 6000), stalls(200, 400), stalls(80, 100)} {
			s := newBalancedCluster(t, nodes)
			for _, p := range s.processes[1:] {
				slow(s, p)
			}
			if healthy := s.processes[0].daemon.Fitness; s.Until(s.Now()+time.Minute, func() bool { return healthy.IsSlow(1) }) {
				t.Errorf("%d nodes, pattern %d: the slow nodes are %v", nodes, i, healthy.SlowNodes())
			}
		}
	}
}

func TestDistantZoneDoesNotLeadAfterARestartOrAnOutage(t *testing.T) {
	for _, kind := range []*faultKind{faultCrash, faultPartition} {
		plan := testClusterPlan(3, 3, 1<<20, 4096, "q")
		plan.cluster.tick, plan.cluster.spares, plan.cluster.placement.zones = replica.DefaultConfig().Tick, 0, 3
		s := startTestCluster(t, plan)
		far := s.processes[2]
		for _, q := range s.processes {
			s.network.link(far.id, q.id).Latency += 200 * time.Millisecond
		}
		s.faults.inject(FaultEvent{Kind: faultCrash, Node: far.id, Duration: time.Second}) // it has always been far
		s.Until(s.Now()+30*time.Second, nil)

		s.faults.inject(FaultEvent{Kind: kind, Node: far.id, Duration: time.Minute})
		if s.Until(s.Now()+2*time.Minute, func() bool { return slices.ContainsFunc(s.groups(), far.leads) }) {
			t.Errorf("%s: the distant node leads at %v", kind.name, s.Now())
		}
		for _, p := range s.processes {
			if f := p.daemon.Fitness; len(f.SlowNodes()) > 0 || f.IsDistant() != (p == far) {
				t.Errorf("%s: node %d reports the slow nodes %v, and distant: %t", kind.name, p.id, f.SlowNodes(), f.IsDistant())
			}
		}
	}
}

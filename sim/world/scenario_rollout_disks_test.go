package world

import (
	"fmt"
	"testing"
	"time"

	"sqsd/wire"
)

func TestRollingReplacementOfEveryDiskLosesNothing(t *testing.T) {
	skipIfShort(t)
	for _, c := range []struct{ bootstrapped, joined, replicas int }{
		{3, 0, 0}, {3, 0, 3}, {5, 0, 0}, {5, 0, 3},
		{0, 3, 0}, {0, 3, 3}, {0, 5, 0}, {0, 5, 3},
		{1, 2, 0},
	} {
		for _, signal := range []string{"readiness", "systemd"} {
			t.Run(fmt.Sprintf("bootstrapped=%d,joined=%d,replicas=%d,%s", c.bootstrapped, c.joined, c.replicas, signal), func(t *testing.T) {
				s := newGrownCluster(t, c.bootstrapped, c.joined, c.replicas)
				scenario := &failoverScenario{world: s.World, client: s.client}
				r := s.report(s.guard(scenario.newRollout(1, signal == "systemd").replaceDisks))
				if r.Violation != nil {
					t.Fatal(r.Violation, r.Also)
				}
				acknowledged := 0
				for _, op := range r.History.Operations {
					if _, ok := op.Response.(*wire.SendMessageResponse); ok {
						acknowledged++
					}
				}
				if acknowledged < 100 {
					t.Errorf("only %d messages were at stake", acknowledged)
				}
			})
		}
	}
}

func TestNewDiskThatFailsAtItsPromotionCostsNoQuorum(t *testing.T) {
	skipIfShort(t)
	for _, replicas := range []int{0, 3} {
		t.Run(fmt.Sprint("replicas=", replicas), func(t *testing.T) {
			s := newGrownCluster(t, 1, 2, replicas)
			p := s.cluster()[2]
			r := s.report(s.guard(func() {
				for range 3 {
					former := p.metadata.Node
					p.rebuild()
					p.learnAddresses()
					p.start()
					if !s.Until(s.Now()+replaceTime, func() bool { return p.metadata.Node > former && s.seen.Members.Of[0].IsVoter(p.metadata.Node) }) {
						t.Errorf("the successor of node %d does not vote; shard 0 has %v", former, s.seen.Members.Of[0])
						return
					}
				}
			}))
			if r.Violation != nil {
				t.Fatal(r.Violation)
			}
		})
	}
}

// newGrownCluster returns a settled cluster of two shards. If it is to have no bootstrap member, its only one has been removed.
func newGrownCluster(t *testing.T, bootstrapped, joined, replicas int) *testCluster {
	t.Helper()
	plan := testClusterPlan(max(1, bootstrapped), 2, 1<<20, 4096)
	plan.cluster.spares, plan.cluster.chunk = joined, 2000
	plan.cluster.placement = placementPlan{replicas: replicas, replaceAfter: 10 * time.Minute}
	s := startTestCluster(t, plan)
	s.faults.stopped, s.clients.stopped = true, true
	if v := s.guard(func() {
		for _, p := range s.processes[plan.cluster.nodes:] {
			s.operator.join(p)
			s.operator.awaitIdle()
		}
		if bootstrapped == 0 {
			s.operator.remove(1, 0)
		}
		s.operator.finish()
		s.balancer.awaitReady()
	}); v != nil {
		t.Fatal(v)
	}
	return s
}

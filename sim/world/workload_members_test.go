package world

import (
	"errors"
	"slices"
	"testing"
	"time"

	"sqsd/model"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/sim/internal/engine"
)

func TestRemovalIsRejectedIfQuorumNeedsOneWayPartitionedNode(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	leader, others := s.leaderAndOthers()
	s.network.partition(func(_, to int) bool { return to == int(others[1].id)-1 })
	s.Until(s.Now()+2*time.Second, nil)
	if err := s.changeAt(t, leader, replica.RemoveMember, others[0].id); !errors.Is(err, replica.ErrWouldLoseQuorum) {
		t.Errorf("the removal of the only other one that hears the leader is answered %v", err)
	}
}

func TestRemovalCheckUsesLeadersLastContact(t *testing.T) {
	for _, c := range []struct {
		name string
		goes func(s *testCluster, p *process)
	}{
		{"down", func(_ *testCluster, p *process) { p.crash("test") }},
		{"paused", func(_ *testCluster, p *process) { p.pause(time.Minute) }},
		{"deaf", func(s *testCluster, p *process) {
			s.network.partition(func(_, to int) bool { return to == int(p.id)-1 })
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newTestCluster(t, 3, 1, 1<<20, 4096)
			leader, others := s.leaderAndOthers()
			removes := func() *model.Violation {
				status := leader.members[0].replica.Status()
				return engine.Catch(func() { checkRemoval(s.World, leader, &status, others[0].id) })
			}
			c.goes(s, others[1])
			if v := removes(); v != nil {
				t.Errorf("the leader cannot know yet: %v", v)
			}
			s.Until(s.Now()+2*time.Second, nil)
			if v := removes(); v == nil || v.Guarantee != model.Live {
				t.Errorf("the leader must know: %v", v)
			}
		})
	}
}

func TestLostNodeIsRemovedFirstIfQuorumNeedsIt(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	s.plan.cluster.fewest = 1
	s.leaderAndOthers()
	s.operator.add(memberTask{remove: 2, lost: 3})
	if !s.Until(s.Now()+recoveryTime, s.operator.isIdle) {
		t.Fatal("the nodes are never removed")
	}
	if got := s.voters(0); !slices.Equal(got, []topology.NodeID{1}) {
		t.Errorf("the voters are %v, want only node 1", got)
	}
	if v := s.finish(); v != nil {
		t.Error(v)
	}
}

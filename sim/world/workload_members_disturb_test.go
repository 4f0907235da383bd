package world

import (
	"testing"
	"time"
)

// The drawn disturbance happens when the removed node learns of its removal.
func TestDisturbanceFiresWhenNodeLearnsOfRemoval(t *testing.T) {
	for _, c := range []struct {
		name string
		way  disturbance
		want func(s *testCluster) bool
	}{
		{"the members crash", membersCrash, func(s *testCluster) bool {
			return !s.processes[0].alive && !s.processes[1].alive && !s.processes[3].alive && s.processes[2].alive
		}},
		{"an isolated member reaches only the removed node", memberIsolated, func(s *testCluster) bool {
			links := s.network.Links
			return links[1][0].Blocked && links[0][1].Blocked && !links[1][2].Blocked && !links[2][1].Blocked
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newTestCluster(t, 3, 1, 1<<20, 4096)
			s.leaderAndOthers()
			s.operator.add(memberTask{add: 4})
			if !s.Until(s.Now()+recoveryTime, s.operator.isIdle) {
				t.Fatal("node 4 does not join")
			}
			s.operator.add(memberTask{remove: 3})
			s.faults.memberChange = disturbedChange{how: c.way, removed: 3, isolated: 2, members: s.cluster()}
			if !s.Until(s.Now()+recoveryTime, func() bool { return c.want(s) }) {
				t.Error("it does not happen")
			}
			if v := s.finish(); v != nil {
				t.Error(v)
			}
		})
	}
}

func TestRemovalWaitsForDownNodes(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	s.plan.cluster.fewest = 2
	s.leaderAndOthers()
	s.faults.inject(FaultEvent{Kind: faultCrash, Node: 2, Duration: 4 * time.Second})
	s.Until(s.Now()+800*time.Millisecond, nil) // the leader has noticed
	s.operator.add(memberTask{remove: 3})
	if s.Until(s.Now()+3*time.Second, nil); len(s.voters(0)) != 3 {
		t.Errorf("the voters are %v while node 2 is down", s.voters(0))
	}
	if !s.Until(s.Now()+recoveryTime, s.operator.isIdle) || len(s.voters(0)) != 2 {
		t.Error("node 3 is never removed")
	}
}

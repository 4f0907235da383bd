package world

import (
	"slices"
	"testing"
	"time"

	"sqsd/node/topology"
	"sqsd/wire"
)

// TestMembershipChangeSurvivesCrash repeats membership changes with a crash at many different events, from the request to the response for
// the last shard. The change must eventually complete on all nodes, without data loss.
func TestMembershipChangeSurvivesCrash(t *testing.T) {
	skipIfShort(t)
	leader := func(s *testCluster) []*process { return []*process{s.processes[s.seen.Leaders.Latest[0]-1]} }
	all := func(s *testCluster) []*process { return s.cluster() }
	for _, c := range []struct {
		name    string
		nodes   int
		first   []memberTask // runs before the change under test
		change  memberTask
		victims func(*testCluster) []*process
		want    []topology.NodeID
	}{
		{"node joins, leader crashes", 3, nil, memberTask{add: 4}, leader, []topology.NodeID{1, 2, 3, 4}},
		{"node joins, it crashes", 3, nil, memberTask{add: 4}, func(s *testCluster) []*process { return s.processes[3:4] },
			[]topology.NodeID{1, 2,
				3, 4}},
		{"node joins, all crash", 3, nil, memberTask{add: 4}, all, []topology.NodeID{1, 2, 3, 4}},
		{"one becomes two, all crash", 1, nil, memberTask{add: 2}, all, []topology.NodeID{1, 2}},
		{"two become one, leader crashes", 1, []memberTask{{add: 2}}, memberTask{remove: 2}, leader, []topology.NodeID{1}},
		{"two become one, all crash", 1, []memberTask{{add: 2}}, memberTask{remove: 1}, all, []topology.NodeID{2}},
		{"leader removed, all crash", 3, []memberTask{{add: 4}}, memberTask{remove: 1}, all, []topology.NodeID{2, 3, 4}},
		{"node rejoins, it crashes", 3, nil, memberTask{back: 2}, func(s *testCluster) []*process { return s.processes[1:2] },
			[]topology.NodeID{1, 2, 3}},
		{"node rejoins, all crash", 3, nil, memberTask{back: 2}, all, []topology.NodeID{1, 2, 3}},
		{"node replaced, all crash", 3, nil, memberTask{add: 4, lost: 2}, all, []topology.NodeID{1, 3, 4}},
	} {
		t.Run(c.name, func(t *testing.T) {
			run := func(victims func(*testCluster) []*process, step uint64) (steps uint64) {
				s := newTestCluster(t, c.nodes, 1, 1<<20, 4096, "q")
				s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
				s.call(t, &wire.SendMessageRequest{QueueRef: refTo("q"), NewMessage: wire.NewMessage{MessageBody: "m"}})
				for _, earlier := range c.first {
					s.operator.add(earlier)
					s.Until(s.Now()+recoveryTime, s.operator.isIdle)
				}
				steps = s.changeWithCrash(t, c.change, victims, step)
				if got := s.voters(0); !slices.Equal(got, c.want) {
					t.Fatalf("the members are %v, want %v", got, c.want)
				}
				if got := s.drainedBodies(); !slices.Equal(got, []string{"m"}) {
					t.Fatalf("crash after event %d: the queue held %v in the end", step, got)
				}
				return steps
			}
			points := scaled[uint64](40, 2)
			steps := run(nil, 0)
			for step := uint64(1); step <= steps; step += 1 + steps/points {
				run(c.victims, step)
			}
		})
	}
}

// changeWithCrash has the operator make a change, crashes nodes after the given number of events, and checks that the world
// recovers. Without victims nothing crashes, and it returns how many events the change takes.
func (s *testCluster) changeWithCrash(t *testing.T, change memberTask, victims func(*testCluster) []*process, step uint64) (steps uint64) {
	t.Helper()
	begin := s.Events()
	s.operator.add(change)
	if victims != nil {
		s.Until(s.Now()+recoveryTime, func() bool { return s.Events() == begin+step })
		for _, p := range victims(s) {
			p.crash("test")
			s.faults.restart(p, 20*time.Millisecond)
		}
	} else if !s.Until(s.Now()+recoveryTime, s.operator.isIdle) {
		t.Fatal("the change is never made")
	}
	steps = s.Events() - begin
	if v := s.finish(); v != nil {
		t.Fatalf("crash after event %d: %v", step, v)
	}
	return steps
}

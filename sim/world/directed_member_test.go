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
	"sqsd/sim/internal/event"
)

// changeAt requests a membership change of shard 0 at a node, and runs the simulation until the node responds.
func (s *testCluster) changeAt(t *testing.T, p *process, kind replica.MemberChangeKind, id topology.NodeID) error {
	t.Helper()
	return s.changeKeeping(t, p, replica.MemberChange{Kind: kind, Member: topology.MemberID(id)})
}

func (s *testCluster) changeKeeping(t *testing.T, p *process, change replica.MemberChange) error {
	t.Helper()
	answer, answers := error(nil), 0
	p.event(0, func() {
		p.members[0].replica.ChangeMembers(change, func(err error) {
			answer = err
			answers++
		})
	})
	if !s.Until(s.Now()+recoveryTime, func() bool { return answers > 0 }) {
		t.Fatal("no answer")
	}
	s.Until(s.Now()+time.Second, nil)
	if answers != 1 {
		t.Fatalf("answered %d times", answers)
	}
	return answer
}

// leaderAndOthers returns the nodes of a three-node test cluster, once the preferred node leads and clocks are measured.
func (s *testCluster) leaderAndOthers() (leader *process, others []*process) {
	s.Until(s.Now()+3*time.Second, nil)
	for _, p := range s.cluster() {
		if p.id == s.seen.Leaders.Latest[0] {
			leader = p
		} else {
			others = append(others, p)
		}
	}
	return leader, others
}

func TestOnlyTheLeaderChangesMembers(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	leader, others := s.leaderAndOthers()
	var refused replica.NotLeaderError
	if err := s.changeAt(t, others[0], replica.AddMember, 4); !errors.As(err, &refused) || refused.Leader != leader.id {
		t.Errorf("a follower answers %v, want the name of node %d", err, leader.id)
	}
}

func TestLeaderTransfersLeadershipBeforeItsRemoval(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	leader, _ := s.leaderAndOthers()
	elections := s.seen.Leaders.Elections
	if err := s.changeAt(t, leader, replica.RemoveMember, leader.id); !errors.Is(err, replica.ErrIsLeader) {
		t.Errorf("the leader answers %v", err)
	}
	if s.seen.Leaders.Elections == elections {
		t.Error("nobody else was elected")
	}
}

func TestDrainedSuccessorKeepsLeadershipForLeaderRemoval(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	leader, others := s.leaderAndOthers()
	for _, p := range others {
		p.setDrained(true)
	}
	s.Until(s.Now()+time.Second, nil)
	elections := s.seen.Leaders.Elections
	leader.event(0, func() {
		leader.members[0].replica.ChangeMembers(replica.MemberChange{Kind: replica.RemoveMember, Member: topology.MemberID(leader.id)},
			func(error) {})
	})
	s.Until(s.Now()+time.Duration(2*s.plan.cluster.electionTicks)*s.plan.cluster.tick, nil)
	if n := s.seen.Leaders.Elections - elections; n != 1 {
		t.Errorf("%d elections, want 1", n)
	}
}

func TestRemovalIsRejectedIfQuorumNeedsVoter(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	leader, others := s.leaderAndOthers()
	others[1].crash("test")
	s.Until(s.Now()+2*time.Second, nil)
	if err := s.changeAt(t, leader, replica.RemoveMember, others[0].id); !errors.Is(err, replica.ErrWouldLoseQuorum) {
		t.Errorf("the removal of one of two that are up is answered %v", err)
	}
	if err := s.changeAt(t, leader, replica.RemoveMember, others[1].id); err != nil {
		t.Errorf("the removal of the one that is down is answered %v", err)
	}
}

func TestRemovalBelowMinimumVotersIsRejected(t *testing.T) {
	s := newTestCluster(t, 4, 1, 1<<20, 4096)
	leader, others := s.leaderAndOthers()
	for i, want := range []error{nil, replica.ErrTooFewVoters} {
		change := replica.MemberChange{Kind: replica.RemoveMember, Member: topology.MemberID(others[i].id), Keep: 3}
		if err := s.changeKeeping(t, leader, change); !errors.Is(err, want) {
			t.Errorf("removal %d of four voters, three of which have to stay, is answered %v", i+1, err)
		}
	}
}

func TestOperatorDefersRemovalUntilBootstrapCompletes(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	s.leaderAndOthers()
	for _, formed := range []bool{true, false} {
		s.processes[0].admitted = formed
		if got := s.operator.isPossible(memberTask{add: 4, lost: 2}); got != formed {
			t.Errorf("all have met %t: the replacement of a node is possible %t", formed, got)
		}
	}
}

func TestIsolatedLeaderReportsUnknownOutcomeOfChange(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	leader, _ := s.leaderAndOthers()
	s.network.partition(func(from, to int) bool { return from == int(leader.id)-1 || to == int(leader.id)-1 })
	if err := s.changeAt(t, leader, replica.AddMember, 4); !errors.Is(err, replica.ErrOutcomeUnknown) {
		t.Errorf("answered %v", err)
	}
}

func TestRemovalKnownOnlyToLeaderIsNotConfirmed(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	leader, others := s.leaderAndOthers()
	leading, removed := leader.members[0].replica, others[0].id
	var answers []error
	leader.event(0, func() {
		leading.ChangeMembers(replica.MemberChange{Kind: replica.RemoveMember, Member: topology.MemberID(removed)},
			func(err error) { answers = append(answers, err) })
	})
	s.Until(s.Now()+recoveryTime, func() bool { return !slices.Contains(leading.Status().Members.Voters, removed) })
	done := event.Change{Replica: leader.replica(0),
		MemberChange: replica.MemberChange{Kind: replica.RemoveMember, Member: topology.MemberID(removed)}}
	if v := engine.Catch(func() { s.on.ChangeFinished.Publish(done) }); v == nil || v.Guarantee != model.Live {
		t.Errorf("the leader must not say yet that it is done: %v", v)
	}
	s.network.partition(func(from, to int) bool { return from == int(leader.id)-1 || to == int(leader.id)-1 })
	s.Until(s.Now()+recoveryTime, func() bool { return len(answers) > 0 })
	if len(answers) != 1 || !errors.Is(answers[0], replica.ErrOutcomeUnknown) {
		t.Errorf("answered %v", answers)
	}
}

func TestRemovedNodeLearnsOfRemoval(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	leader, others := s.leaderAndOthers()
	removed := others[0]
	s.network.partition(func(_, to int) bool { return to == int(removed.id)-1 })
	if err := s.changeAt(t, leader, replica.RemoveMember, removed.id); err != nil {
		t.Fatal(err)
	}
	if status := removed.members[0].replica.Status(); status.Removed || !slices.Contains(status.Members.Voters, removed.id) {
		t.Fatalf("status of a node that cannot know: %+v", status)
	}
	s.network.heal(func(int) bool { return true })
	if !s.Until(s.Now()+3*time.Second, func() bool { return !removed.status(0).Members.IsVoter(removed.id) }) {
		t.Errorf("status %+v", removed.status(0))
	}
	if !leader.leads(0) {
		t.Error("the removed node has deposed the leader")
	}
}

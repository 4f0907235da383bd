package world

import (
	"errors"
	"testing"

	"sqsd/node/replica"
)

func TestKilledLeaderIsReplacedBeforeElectionTimeout(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	leader, others := s.leaderAndOthers()
	leader.crash("test")
	for _, p := range others {
		p.daemon.Host.PeerDown(leader.id)
	}
	if !s.Until(s.Now()+4*s.plan.cluster.tick, s.led) {
		t.Fatal("nobody leads")
	}
	// The new leader knows which nodes its quorum needs.
	next := s.leader()
	if next == others[0] {
		others[0] = others[1]
	}
	if err := s.changeAt(t, next, replica.RemoveMember, others[0].id); !errors.Is(err, replica.ErrWouldLoseQuorum) {
		t.Errorf("the removal of one of two that are left is answered %v", err)
	}
}

func TestLeaderStaysIfOnlyOneNodeSuspectsIt(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	leader, others := s.leaderAndOthers()
	term := leader.members[0].replica.Status().Term
	for _, p := range others {
		p.daemon.Host.PeerDown(leader.id)
		s.Until(s.Now()+recoveryTime, nil)
	}
	if now := leader.members[0].replica.Status(); !now.Leading || now.Term != term {
		t.Errorf("it led term %d, now it leads: %v, in term %d", term, now.Leading, now.Term)
	}
}

package world

import (
	"testing"
	"time"

	"sqsd/sim/internal/simdisk"
)

func TestNodeWithoutALogRejoinsAfterItsFirstPeersWereReplaced(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	for _, task := range []memberTask{{add: 4}, {add: 5}, {remove: 1}, {remove: 3}} {
		s.Until(s.Now()+5*time.Second, nil)
		s.operator.add(task)
		s.operator.awaitIdle()
	}
	p := s.machine(2)
	for range 20 { // the damage may hit a file that the log does not need
		if p.loss == nil {
			s.injectUnscripted(FaultEvent{Kind: faultLogDamage, Node: p.id, damage: simdisk.Deleted, Duration: time.Second})
			s.Until(s.Now()+5*time.Second, nil)
		}
	}
	if !s.machine(1).retired || !s.machine(3).retired || !s.Until(s.Now()+recoveryTime, func() bool { return p.metadata.Node == 6 }) {
		t.Errorf("the node has the ID %d, want 6 after the removal of nodes 1 and 3", p.metadata.Node)
	}
}

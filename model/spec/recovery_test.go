package spec

import (
	"testing"

	. "sqsd/model/internal/modeltest"
	"sqsd/wire"
)

func TestEntryOfARecoveryEndsNoOverdueTimeout(t *testing.T) {
	const formatOfRecovery = 4
	for upgradedTo, wantHidden := range map[byte]bool{formatOfRecovery: false, formatDueSteps: true} {
		s := New(DefaultConfig)
		q := &queueState{name: "q", attributes: wire.DefaultAttributes(false), lastTurn: map[turnGroup]int{}}
		m := &message{queue: q, hidden: true, visibleAt: 50}
		q.messages, q.behind = []*message{m}, true
		s.queues, s.now, s.format, s.upgradedTo = []*queueState{q}, 100, formatOfRecovery, upgradedTo
		if s.advance(s.now); m.hidden != wantHidden {
			t.Errorf("in a shard of format %d, the message is hidden: %v, want %v", upgradedTo, m.hidden, wantHidden)
		}
	}
}

package node

import (
	"testing"
	"time"

	"sqsd/node/fitness"
)

func TestOnlyRoundTripsToFellowVotersCountTowardSlowness(t *testing.T) {
	w := newWorld(t, 3)
	r := w.replicas[0]
	for peer, isVoter := range map[NodeID]bool{2: true, 4: false} {
		r.cfg.Fitness = fitness.New(fitness.Config{Self: r.cfg.Node, Elapsed: r.elapsed})
		before := *r.cfg.Fitness.ReportFor(3)
		r.receiveClock(MemberID(peer), clockFrame{pong: true, sent: r.elapsed() - 100*time.Millisecond, wall: r.env.Clock.Now()})
		if isMeasured := *r.cfg.Fitness.ReportFor(3) != before; isMeasured != isVoter {
			t.Errorf("the round trip to node %d counts: %v, want %v", peer, isMeasured, isVoter)
		}
	}
}

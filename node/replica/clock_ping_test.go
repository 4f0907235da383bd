package replica

import (
	"testing"
	"time"

	"sqsd/node/replica/fitness"
	"sqsd/node/topology"
)

// Any replica of a node may send the ping that all of them share.
func TestOnlyRoundTripsToFellowVotersCountTowardSlowness(t *testing.T) {
	voter, other := newWorld(t, 3).replicas[0], newWorld(t, 1).replicas[0]
	for peer, isVoter := range map[topology.NodeID]bool{2: true, 4: false} {
		monitor := fitness.New(fitness.Config{Self: voter.cfg.Node, Tick: voter.cfg.Tick, Elapsed: voter.elapsed})
		voter.cfg.Fitness, other.cfg.Fitness = monitor, monitor
		voter.keepClocksFresh()
		other.receiveClock(topology.MemberID(peer),
			clockFrame{pong: true, sent: other.elapsed() - 100*time.Millisecond, wall: other.env.Clock.Now()})
		if isMeasured := *monitor.ReportFor(3) != (fitness.Report{}); isMeasured != isVoter {
			t.Errorf("the round trip to node %d counts: %v, want %v", peer, isMeasured, isVoter)
		}
	}
}

package sim

import (
	"strings"
	"testing"
	"time"

	"sqsd/node"
	"sqsd/node/link/linktest"
	"sqsd/wire"
)

// floodNarrowLink has a leader send responses to a follower, over a link that carries ten of them per second. It counts their arrivals.
func floodNarrowLink(t *testing.T, budget, responses int) (s *scenario, follower *process, arrived *int) {
	const size = 50_000
	plan := scenarioPlan(3, 1, 1<<20, 4096, "q")
	plan.link.Narrow, plan.link.Ordered, plan.cluster.budget = 10*size, true, budget
	s, arrived = playScenario(t, plan), new(int)
	s.Until(s.Now()+recoveryTime, nil)
	deliver := s.network.deliver
	s.network.deliver = func(to, from node.NodeID, boot uint64, shard node.ShardID, frame []byte) {
		if len(frame) == size {
			*arrived++
		} else {
			deliver(to, from, boot, shard, frame)
		}
	}
	leader, others := s.leaderAndOthers()
	for range responses {
		leader.transport.Send(others[0].marker.Node, 0, linktest.Frame(node.RequestFrame, size).Body)
	}
	return s, others[0], arrived
}

func TestBulkFramesWaitForANarrowLinkWhileRequestsPass(t *testing.T) {
	s, follower, arrived := floodNarrowLink(t, 0, 100)
	var result node.Result
	s.submitAt(follower, &wire.CreateQueueRequest{QueueName: "q"}, func(r node.Result, _ time.Duration) { result = r })
	if s.Until(s.Now()+time.Second, nil); result.Response == nil || *arrived > 10 {
		t.Errorf("after a second, %d bulk frames have arrived and a forwarded request has the result %+v", *arrived, result)
	}
	if s.Until(s.Now()+10*time.Second, nil); *arrived != 100 {
		t.Errorf("%d of 100 bulk frames arrived", *arrived)
	}
}

func TestADiscardedResponseIsAViolation(t *testing.T) {
	s, _, _ := floodNarrowLink(t, 1_000_000, 33) // the outbox holds 30
	v := s.report(s.guard(func() { s.Until(s.Now()+5*time.Second, nil) })).Violation
	if v == nil || !strings.Contains(v.Error(), "discarded 3 requests or responses") {
		t.Errorf("got the violation %v", v)
	}
}

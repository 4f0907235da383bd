package world

import (
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/node/identity"
	"sqsd/node/peers/link/linktest"
	"sqsd/node/replica"
	"sqsd/node/topology"
	"sqsd/wire"
)

func TestPartitionsAreDirectedAndDropFramesInFlight(t *testing.T) {
	w := newWorld(quietPlan(3, 3), Options{})
	got := collect(w)
	w.network.send(1, 2, 0, []byte("on its way"))
	w.network.partition(func(from, to int) bool { return from == 0 && to == 1 })
	w.network.send(1, 2, 0, []byte("sent while blocked"))
	w.network.send(2, 1, 0, []byte("other direction"))
	w.network.send(1, 3, 0, []byte("other link"))
	w.Until(w.Now()+time.Second, nil)
	w.network.heal(func(int) bool { return true })
	w.network.send(1, 2, 0, []byte("healed"))
	w.Until(w.Now()+time.Second, nil)
	var frames []string
	for _, a := range *got {
		frames = append(frames, a.frame)
	}
	slices.Sort(frames)
	if want := []string{"healed", "other direction", "other link"}; !slices.Equal(frames, want) {
		t.Errorf("arrived %q, want %q", frames, want)
	}
}

func TestNodeReachesItselfInAnyPartition(t *testing.T) {
	plan := quietPlan(3, 3)
	plan.link.Loss = 1000
	w := newWorld(plan, Options{})
	got := collect(w)
	w.network.partition(func(int, int) bool { return true })
	w.network.send(2, 2, 0, []byte("loopback"))
	w.Until(w.Now()+time.Millisecond, nil)
	if len(*got) != 1 || (*got)[0].to != topology.NodeID(2) {
		t.Errorf("arrived %v", *got)
	}
}

func TestCloggedLinkDelaysFrames(t *testing.T) {
	w := newWorld(quietPlan(3, 2), Options{})
	got := collect(w)
	w.network.clog(0, 1, 500*time.Millisecond)
	w.network.send(1, 2, 0, []byte("a"))
	w.Until(time.Second, nil)
	if len(*got) != 1 || (*got)[0].at < 500*time.Millisecond {
		t.Errorf("arrived %v, want one frame no earlier than 500ms", *got)
	}
}

// floodNarrowLink has a leader send responses to a follower, over a link that carries ten of them per second. It counts their arrivals.
func floodNarrowLink(t *testing.T, budget, responses int) (s *testCluster, follower *process, arrived *int) {
	const size = 50_000
	plan := testClusterPlan(3, 1, 1<<20, 4096, "q")
	plan.link.Narrow, plan.link.Ordered, plan.cluster.budget = 10*size, true, budget
	s, arrived = startTestCluster(t, plan), new(int)
	s.Until(s.Now()+recoveryTime, nil)
	deliver := s.network.deliver
	s.network.deliver = func(to, from topology.NodeID, boot uint64, shard topology.ShardID, frame []byte) {
		if len(frame) == size {
			*arrived++
		} else {
			deliver(to, from, boot, shard, frame)
		}
	}
	leader, others := s.leaderAndOthers()
	for range responses {
		leader.transport.Send(others[0].metadata.Node, 0, linktest.Frame(replica.RequestFrame, size).Body)
	}
	return s, others[0], arrived
}

func TestBulkFramesDoNotBlockRequestsOnLowBandwidthLink(t *testing.T) {
	s, follower, arrived := floodNarrowLink(t, 0, 100)
	var result replica.Result
	s.submitAt(follower, &wire.CreateQueueRequest{QueueName: "q"}, func(r replica.Result, _ time.Duration) { result = r })
	if s.Until(s.Now()+time.Second, nil); result.Response == nil || *arrived > 10 {
		t.Errorf("after a second, %d bulk frames have arrived and a forwarded request has the result %+v", *arrived, result)
	}
	if s.Until(s.Now()+10*time.Second, nil); *arrived != 100 {
		t.Errorf("%d of 100 bulk frames arrived", *arrived)
	}
}

func TestDiscardedResponseIsViolation(t *testing.T) {
	s, _, _ := floodNarrowLink(t, 1_000_000, 33) // the outbox holds 30
	v := s.report(s.guard(func() { s.Until(s.Now()+5*time.Second, nil) })).Violation
	if v == nil || !strings.Contains(v.Error(), "discarded 3 requests or responses") {
		t.Errorf("got the violation %v", v)
	}
}

func TestLostNodeLosesItsOpenConnections(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	s.Until(s.Now()+time.Second, nil)
	survivor, lost := s.machine(1), s.machine(3)
	if survivor.accepts(lost.id, lost.boot) == 0 {
		t.Fatal("the nodes are not connected")
	}

	lost.loss = &dataLoss{expected: identity.ErrDeclaredLost}
	survivor.daemon.Peers.DeclareLost([]topology.NodeID{lost.metadata.Node}, func(error) {})
	if survivor.accepts(lost.id, lost.boot) != 0 {
		t.Error("the survivor still takes the lost node's frames")
	}
	if !s.Until(s.Now()+2*beatEvery, lost.isRejoining) {
		t.Error("the lost node has not redialed and fenced itself")
	}
}

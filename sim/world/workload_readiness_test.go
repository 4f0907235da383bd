package world

import (
	"errors"
	"testing"
	"time"

	"sqsd/wire"
)

func TestLoadBalancerFollowsHealthChecks(t *testing.T) {
	failed, draining := errors.New("no quorum"), errors.New("this node is stopping")
	for _, c := range []struct {
		name         string
		checks       []error
		up           bool
		disconnected int
	}{
		{"a node starts as down", nil, false, 0},
		{"one success marks it up", []error{failed, failed, nil}, true, 0},
		{"one failure does not mark it down", []error{nil, failed}, true, 0},
		{"two failures mark it down, once", []error{nil, failed, failed, failed}, false, 1},
		{"failures must be consecutive", []error{nil, failed, nil, failed}, true, 0},
		{"a draining node keeps its connections", []error{nil, draining, draining}, false, 0},
	} {
		w, p := bootless(quietPlan(1, 1))
		for _, err := range c.checks {
			w.balancer.note(p, err)
		}
		if up, n := w.balancer.isUp(p), w.probes[probeMarkedDown]; up != c.up || n != c.disconnected {
			t.Errorf("%s: up %t and disconnected %d times, want %t and %d", c.name, up, n, c.up, c.disconnected)
		}
	}
}

func TestLoadBalancerAvoidsIsolatedNode(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096)
	s.balancer.awaitReady()
	s.isolate(true)
	s.Until(s.Now()+partitionNoticed+balancerNotices, nil)
	served := make([]int, 3)
	for i := range 12 {
		op := s.client.perform(Step{Number: i, Request: &wire.ListQueuesRequest{}}, nil)
		if s.Until(s.Now()+recoveryTime, func() bool { return op.ended }); op.Unknown {
			t.Fatalf("request %d has no response", i)
		}
		served[op.node.id-1]++
	}
	if served[0] == 0 || served[1] == 0 || served[2] > 0 {
		t.Errorf("the nodes served %v requests, want some on n1 and n2 only", served)
	}
}

func TestShutdownOutlastsForwardedRequests(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q")
	s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	leader, others := s.leaderAndOthers()
	entry := int(others[1].id) - 1
	s.network.clog(entry, int(leader.id)-1, s.Now()+200*time.Millisecond)
	op := s.askAt(entry, &wire.PurgeQueueRequest{QueueRef: refTo("q")})
	leader.stop(func() {})
	if s.Until(s.Now()+recoveryTime, func() bool { return op.ended }); op.Unknown {
		t.Errorf("the request failed: %v", op.unavailable)
	}
}

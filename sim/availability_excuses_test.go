package sim

import (
	"testing"

	"sqsd/node/controller"
	"sqsd/wire"
)

func TestRequestToAStoppedNodeIsCountedButNotJudged(t *testing.T) {
	s := newScenario(t, 3, 1, 1<<20, 4096, "q")
	s.processes[2].crash("test")
	op := s.askAt(2, &wire.CreateQueueRequest{QueueName: "q"})
	s.Until(s.Now()+recoveryTime, func() bool { return op.ended })
	if r := s.report(nil); r.Excuses[ExcuseClient] != (ExcuseCount{1, 1}) || r.Judged+r.Excused > 0 {
		t.Errorf("%d judged, %d excused, excuses %v; want only one %q", r.Judged, r.Excused, r.Excuses, ExcuseClient)
	}
}

func TestRegistryStateExcusesOnlyARequestedDeparture(t *testing.T) {
	s := newScenario(t, 3, 1, 1<<20, 4096, "q")
	s.Until(s.Now()+recoveryTime, func() bool { return s.seen.Registry.Latest.Node(2) != nil })
	expect := func(when string, state controller.State, want bool) {
		t.Helper()
		s.on.RegistryChanged.Publish(&controller.Registry{Nodes: []controller.Node{{ID: 2, State: state}}})
		if got := s.leavers.mayLeave(2); got != want {
			t.Errorf("%s: the node may leave: %t, want %t", when, got, want)
		}
	}
	expect("without a command", controller.Leaving, false)
	s.leavers.asked[2] = true
	expect("after a command", controller.Leaving, true)
	expect("just after an undrain", controller.Active, true)
	s.Until(s.Now()+2*staleDecision, nil)
	expect("long after an undrain", controller.Active, false)
}

func TestExcusedDelayIsCountedOncePerRequest(t *testing.T) {
	s := newScenario(t, 3, 1, 1<<20, 4096, "q")
	op := s.call(t, &wire.CreateQueueRequest{QueueName: "q"})
	r := s.report(nil)
	for range 2 {
		if !r.History.Disturbed(&op.Operation, 0, op.Return) {
			t.Fatal("the first election does not excuse a delay")
		}
	}
	if got := r.Excuses[ExcuseFaultDelay].Covered; got != 1 {
		t.Errorf("the delay is counted %d times, want 1", got)
	}
}

package sim

import (
	"testing"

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

package world

import (
	"testing"
	"time"

	"sqsd/wire"
)

func TestControlPlaneFaultExcusesCommandsButNotRequests(t *testing.T) {
	for _, kind := range []*faultKind{faultSlowTasks, faultStallStreams, faultResetStreams} {
		s := newTestCluster(t, 3, 1, 1<<20, 4096, "q0")
		s.Until(2*settling, nil)
		s.faults.inject(FaultEvent{Kind: kind, Node: 1, Delay: time.Second, Duration: time.Minute})
		op := s.call(t, &wire.CreateQueueRequest{QueueName: "q0"})
		excused := s.report(nil).Excused
		if took := time.Duration(op.Return - op.Call); excused > 0 || took > s.plan.promptness() {
			t.Errorf("%s: the request took %v, and %d were excused", kind.name, took, excused)
		}
		s.on.commandEnded.Publish(commandOutcome{name: "sqsd backup", at: s.processes[1], since: s.Now(), err: errReset})
		if s.findings.Outage != nil {
			t.Errorf("%s: %v", kind.name, s.findings.Outage)
		}
	}
}

func TestStalledStreamResumes(t *testing.T) {
	s := newTestCluster(t, 3, 1, 1<<20, 4096, "q0")
	s.operator.add(memberTask{add: 4})
	s.faults.inject(FaultEvent{Kind: faultStallStreams, Node: 4, Duration: 5 * time.Second})
	hasID := func() bool { return len(s.processes[3].ids) > 0 }
	if s.Until(s.Now()+4*time.Second, hasID) || !s.Until(s.Now()+recoveryTime, hasID) {
		t.Errorf("the new node has the IDs %v at %v, want one after the stall", s.processes[3].ids, s.Now())
	}
}

package world

import (
	"testing"
	"time"
)

func TestScreenedRunReportsOnlyMatchingFailureAndStopsAtDeadline(t *testing.T) {
	plan := quietPlan(1, 3)
	plan.Script, plan.disk.latency = &Script{}, time.Minute
	complete := Run(plan, Options{})
	if complete.Violation == nil {
		t.Fatal("a run whose syncs take a minute passes")
	}
	class, checker, at := FailureClass(complete.Violation), complete.Violation.Check, complete.FailedAt
	for screen, fails := range map[Screen]bool{
		{class, checker, at + time.Second}:     true,
		{class, checker, at / 2}:               false,
		{"another", checker, at + time.Second}: false,
	} {
		if r := Run(plan, Options{Screen: screen}); (r.Violation != nil) != fails || r.Virtual > screen.Until {
			t.Errorf("with %+v the run ends at %v with %v", screen, r.Virtual, r.Violation)
		}
	}
}

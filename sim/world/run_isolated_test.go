package world

import (
	"testing"

	"sqsd/model"
	"sqsd/sim/internal/engine"
)

func TestFailedScenarioIsReportedWithAPlanThatRunsItAlone(t *testing.T) {
	all := workloads
	defer func() { workloads = all }()
	fail := func(*World) { engine.Violate(model.Live, "", "stuck") }
	workloads = append(all[:len(all):len(all)], workload{isolated: isolated{"broken", fail}})

	whole := Run(quietPlan(1, 1), Options{})
	plan, err := ParsePlan(whole.Plan.ShortText(""))
	if err != nil {
		t.Fatal(err)
	}
	alone := Run(plan, Options{})
	for _, r := range []*Report{whole, alone} {
		if r.Violation == nil || r.Violation.Error() != "G10 violated in scenario broken: stuck" {
			t.Errorf("%s fails with %v", &r.Plan, r.Violation)
		}
	}
	if alone.Events > 0 {
		t.Errorf("the cluster has run for %d events", alone.Events)
	}
}

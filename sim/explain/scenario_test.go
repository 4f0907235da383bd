package explain

import (
	"fmt"
	"slices"
	"testing"

	"sqsd/model"
	"sqsd/model/spec"
	"sqsd/sim/world"
)

// recordedScenario returns the report and recording of an isolated scenario that passes.
func recordedScenario(t *testing.T, name string) (*world.Report, *Recording) {
	t.Helper()
	plan, err := world.ParsePlan("sqssim plan 3\nseed 1\nnodes 1\nclients 1\nqueues -\nchaos 0s\nelection-ticks 5\n" +
		"trials true\ntimed-ends 10\nscenario " + name)
	if err != nil {
		t.Fatal(err)
	}
	recording := &Recording{}
	var options world.Options
	recording.Watch(&options)
	report := world.Run(plan, options)
	if report.Violation != nil {
		t.Fatal(report.Violation)
	}
	return report, recording
}

func TestPageOfTimedScenarioShowsTheFailingRequest(t *testing.T) {
	report, recording := recordedScenario(t, "timed")
	report.History = *recording.log.History
	damageRead(t, report)
	report.Violation = spec.Replay(&report.History)[0]
	report.Violation.Scenario = "timed"

	page, err := New(report, recording)
	if err != nil {
		t.Fatal(err)
	}
	render(t, page)
	id := report.Violation.Operations[0]
	wantTexts(t, page.Steps, fmt.Sprintf("gets operation %d: GetQueueAttributes", id), fmt.Sprintf("responds to operation %d:", id))
	if !slices.ContainsFunc(page.Lifecycle.Rows, func(r Row) bool { return r.Broken && r.Who == "client 0" }) {
		t.Errorf("the lifecycle does not mark the request: %+v", page.Lifecycle.Rows)
	}
}

func TestPageOfScenarioWithoutHistoryLeadsWithTheLatestRequest(t *testing.T) {
	report, recording := recordedScenario(t, "clocks")
	report.Violation = model.NewViolation(model.ByMonitor, model.Durable, "", "", "a message expired")
	report.Violation.Scenario = "clocks"

	page, err := New(report, recording)
	if err != nil {
		t.Fatal(err)
	}
	render(t, page)
	wantTexts(t, page.Lead, ": request: ", ": response: ")
}

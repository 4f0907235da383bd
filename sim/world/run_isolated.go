package world

import (
	"slices"

	"sqsd/model/lists"
	"sqsd/sim/internal/engine"
	"sqsd/sim/internal/follow"
)

// isolated is a scenario that has its own replicas and time, and depends only on the plan's settings. Such scenarios come last, because a
// bug that the cluster exposes can be shrunk. If one fails, the report's plan runs it alone, and only that run records its steps.
type isolated struct {
	name string // in plans and violations
	run  stage
}

func parseScenario(name string) (string, error) {
	all := lists.Filter(workloads, func(l workload) bool { return l.isolated.run != nil })
	if !slices.ContainsFunc(all, func(l workload) bool { return l.isolated.name == name }) {
		return "", unknownWord("scenario", name, all, func(l workload) string { return l.isolated.name })
	}
	return name, nil
}

// runIsolated runs all isolated scenarios, or the one that the plan selects.
func (w *World) runIsolated() {
	for _, l := range workloads {
		if s := l.isolated; s.run != nil && (w.plan.Scenario == "" || w.plan.Scenario == s.name) {
			w.scenario = s.name
			engine.SwitchRaft(engine.NewByteStream(w.plan.environment(), s.name))
			s.run(w)
			w.Trace.Printf(0, "scenario %s ends with trace %016x", s.name, w.Trace.Sum())
		}
	}
}

// scenarioLog returns the log of an isolated scenario, which is nil unless the scenario runs alone and is recorded.
func (w *World) scenarioLog() *follow.Log {
	if w.plan.Scenario == "" {
		return nil
	}
	return w.follow
}

// isolate reduces a report to the scenario that has failed.
func (r *Report) isolate(w *World) {
	r.Plan.Scenario = r.Violation.Scenario
	r.Plan.Script = &Script{}
	r.Plan.StopAt = 0

	r.Virtual = w.Trace.Clock()
	r.FailedAt = r.Virtual
	if w.follow != nil && w.follow.History != nil {
		r.History = *w.follow.History
	}
}

package sim

import (
	"testing"
	"time"

	"sqsd/node"
)

func TestInASwapAQueueIsReplacedUnderReceivesInLine(t *testing.T) {
	plan := quietPlan(1, 3)
	plan.work.queues, plan.cluster.limits.DeletedQueueWindow = []string{"q0"}, 0
	plan.Chaos, plan.quiet, plan.idle, plan.solo = 4*time.Second, 0, idlePlan{}, soloPlan{}
	plan.recreate = recreatePlan{from: time.Second, until: 4 * time.Second, queue: "q0"}
	report := Run(plan, Options{})
	if report.Violation != nil {
		t.Fatal(report.Violation)
	}
	if report.Probes[string(node.ProbePolledQueueReplaced)] == 0 {
		t.Error("it never was")
	}
}

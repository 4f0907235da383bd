package world

import (
	"testing"
	"time"

	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

func TestSoloPeriodHasOneClient(t *testing.T) {
	skipIfShort(t)
	plan := quietPlan(1, 3)
	plan.work.queues, plan.work.weights = []string{"q0"}, drawWeights(engine.NewRandom(1, "test"))
	plan.Chaos, plan.quiet, plan.idle, plan.recreate = 14*time.Second, 0, idlePlan{}, recreatePlan{}
	plan.solo = soloPlan{from: 5 * time.Second, until: 12 * time.Second, client: 2, queue: "q0"}
	report := Run(plan, Options{})
	if report.Violation != nil {
		t.Fatal(report.Violation)
	}
	asked := 0
	for _, o := range report.History.Operations {
		at := time.Duration(o.Call)
		if at < plan.solo.from || at >= plan.solo.until {
			continue
		}
		if o.Client != plan.solo.client {
			t.Errorf("client %d calls %s at %v", o.Client, o.Request.Action(), at)
		}
		if _, ok := o.Request.(*wire.ReceiveMessageRequest); ok {
			asked++
		}
	}
	if asked < 3 {
		t.Errorf("client %d asks for messages %d times", plan.solo.client, asked)
	}
}

func TestRecreatePeriodReplacesQueueUnderPendingReceives(t *testing.T) {
	skipIfShort(t)
	plan := quietPlan(1, 3)
	plan.work.queues, plan.cluster.limits.DeletedQueueWindow = []string{"q0"}, 0
	plan.Chaos, plan.quiet, plan.idle, plan.solo = 4*time.Second, 0, idlePlan{}, soloPlan{}
	plan.recreate = recreatePlan{from: time.Second, until: 4 * time.Second, queue: "q0"}
	report := Run(plan, Options{})
	if report.Violation != nil {
		t.Fatal(report.Violation)
	}
	if report.Probes[string(replica.ProbePolledQueueReplaced)] == 0 {
		t.Error("it never was")
	}
}

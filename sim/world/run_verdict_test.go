package world

import (
	"slices"
	"testing"
	"time"

	"sqsd/model"
	"sqsd/sim/internal/engine"
	"sqsd/wire"
)

func TestViolationOrder(t *testing.T) {
	backup := &model.Violation{Guarantee: model.AtomicMoves, Check: model.ByReplay, Queue: "q", Message: "m"}
	counter := &model.Violation{Guarantee: model.Linearizable, Check: model.ByReplay, Queue: "q", Operations: []int{1}}
	outage := &model.Violation{Guarantee: model.Live, Check: model.ByMonitor, Queue: "q"}
	duplicate := &model.Violation{Guarantee: model.FanOut, Check: model.ByInvariants, Queue: "q", Message: "m"}
	elsewhere := &model.Violation{Guarantee: model.Durable, Check: model.ByInvariants, Queue: "other", Message: "n"}
	isolated := &model.Violation{Guarantee: model.Durable, Check: model.ByMonitor, Scenario: "timed"}
	times := map[*model.Violation]time.Duration{backup: 1, counter: 2, outage: 3, duplicate: 4, elsewhere: 5, isolated: 6}
	for name, want := range map[string][]*model.Violation{
		"the earliest leads":               {counter, outage, elsewhere},
		"the cluster precedes scenarios":   {backup, isolated},
		"clients precede backups":          {duplicate, backup},
		"a specific guarantee replaces G8": {duplicate, counter, outage},
	} {
		got := slices.Clone(want)
		slices.Reverse(got)
		if orderViolations(got, times); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}

func TestStoppedRunReportsEarlierClientViolationFirst(t *testing.T) {
	plan := NewPlan(1, Lite)
	defer engine.SeedRaft(plan.environment())()
	w := newWorld(plan, Options{})
	var last *operation
	w.on.ended.Subscribe(func(op *operation) {
		if _, creates := op.Request.(*wire.CreateQueueRequest); creates && op.Succeeded() && last == nil {
			last = op
			w.After(time.Second, func() { engine.Violate(model.Live, "", "a consequence") })
		}
	})
	stop := w.run()
	for _, p := range w.processes {
		p.close()
	}
	if r := w.report(stop); stop == nil || r.Violation != stop || len(r.Also) > 0 {
		t.Fatalf("a correct, incomplete history has the violations %v and %v", r.Violation, r.Also)
	}
	last.Response, last.Err = nil, wire.Errorf(wire.OverLimit, "wrong")
	if r := w.report(stop); r.Violation == stop || !slices.Contains(r.Also, stop) {
		t.Errorf("got %v, then %v; want the wrong response first", r.Violation, r.Also)
	}
}

func TestRunThatStopsEarlyOmitsTheFinalChecks(t *testing.T) {
	plan := NewPlan(1, Lite)
	plan.StopAt = plan.Chaos / 2
	if r := Run(plan, Options{}); r.Violation != nil || r.Virtual != plan.StopAt {
		t.Errorf("the run ends at %v with %v, want %v and no violation", r.Virtual, r.Violation, plan.StopAt)
	}
}

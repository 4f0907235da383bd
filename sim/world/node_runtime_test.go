package world

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/node/task"
)

func TestTaskSleepIsSubjectToNodeFaults(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name   string
		fault  func(p *process, cancel func(error)) // runs 100 ms into a one-second sleep
		steps  []string
		endsAt time.Duration
	}{
		{"it wakes on time", func(*process, func(error)) {}, []string{"woke", "deferred"}, 1000 * ms},
		{"a cancellation wakes it", func(_ *process, cancel func(error)) { cancel(nil) }, []string{"woke", "deferred"}, 100 * ms},
		{"a pause delays it", func(p *process, _ func(error)) { p.pause(2 * time.Second) }, []string{"woke", "deferred"}, 2100 * ms},
		{"a crash unwinds it", func(p *process, _ func(error)) { p.crash("test") }, []string{"deferred"}, 100 * ms},
	} {
		w, p := bootless(quietPlan(1, 1))
		closeLater(t, w)
		var steps []string
		var ended time.Duration
		ctx, cancel := p.tasks.WithCancel(context.Background())
		p.tasks.Go(func() {
			defer func() { steps, ended = append(steps, "deferred"), w.Now() }()
			_ = task.Sleep(ctx, &p.tasks, time.Second)
			steps = append(steps, "woke")
		})
		w.Until(100*ms, nil)
		c.fault(p, cancel)
		w.Until(time.Minute, nil)
		if !slices.Equal(steps, c.steps) || ended < c.endsAt || ended > c.endsAt+5*ms {
			t.Errorf("%s: %v until %v, want %v until %v", c.name, steps, ended, c.steps, c.endsAt)
		}
	}
}

func TestDeferredCallCannotBlockDuringCrash(t *testing.T) {
	w, p := bootless(quietPlan(1, 1))
	sleep := func() { _ = task.Sleep(context.Background(), &p.tasks, time.Second) }
	unwound := false
	p.tasks.begin(func() {
		defer func() { unwound = true }()
		defer func() {
			sleep()
			t.Error("the task continues after the crash")
		}()
		sleep()
	})
	if p.crash("test"); !unwound {
		t.Error("the task outlives the crash")
	}
	w.Until(time.Minute, nil)
}

func TestTaskPanicIsReportedWithLine(t *testing.T) {
	w, p := bootless(quietPlan(1, 1))
	v := w.guard(func() { p.tasks.begin(func() { panic("a bug") }) })
	if v == nil || !strings.HasPrefix(v.Panic, "node_runtime_test.go:") {
		t.Errorf("the run ends with %+v", v)
	}
}

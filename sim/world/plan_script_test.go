package world

import (
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"sqsd/sim/internal/inspect"
	"sqsd/wire"
)

// replayed returns drawn plans of every profile, and the first ones with each feature that has steps or phases of its own.
func replayed() (plans []Plan) {
	for profile, seeds := range map[Profile]uint64{Lite: 10, Default: 8, Moves: 4, Corruption: 3, Deep: 1, Placement: 3} {
		for seed := range seeds {
			plans = append(plans, NewPlan(seed, profile))
		}
	}
	first := func(profile Profile, fits func(p *Plan) bool) Plan {
		for seed := uint64(0); ; seed++ {
			if p := NewPlan(seed, profile); fits(&p) && p.idle.until == 0 && p.quiet == 0 {
				return p
			}
		}
	}
	return append(plans,
		first(Default, func(p *Plan) bool { return p.load.slowReaders > 0 && p.load.topic != "" && p.load.from < 4*time.Second }),
		first(Default, func(p *Plan) bool { return p.faultFree && len(p.cluster.old) > 0 && p.backups > 0 }),
		first(Placement, func(p *Plan) bool { return p.outage > 1 && p.work.balanced > 0 }))
}

func TestScriptReplayIsIdentical(t *testing.T) {
	skipIfShort(t)
	for _, drawn := range replayed() {
		recorded := Run(drawn, Options{})
		text := recorded.Plan.Text("")
		plan, err := ParsePlan(text)
		if err != nil {
			t.Errorf("%v: %v", &drawn, err)
			continue
		}
		again := Run(plan, Options{})
		if again.Hash != recorded.Hash {
			t.Errorf("%v: trace %016x, from its script %016x", &drawn, recorded.Hash, again.Hash)
		}
		if !reflect.DeepEqual(again.Violation, recorded.Violation) {
			t.Errorf("%v: %v, from its script %v", &drawn, recorded.Violation, again.Violation)
		}
		if got := again.Plan.Text(""); got != text {
			t.Errorf("%v: the replay records a different script", &drawn)
		}
	}
}

// Each plan must also fail with the mutant of the same name, which "sqssim mutants" checks.
func TestRegressionPlansPass(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a simulation for each plan")
	}
	files, err := filepath.Glob("../mutants/plans/*.plan")
	if err != nil || len(files) == 0 {
		t.Fatalf("no plans: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".plan"), func(t *testing.T) {
			plan, err := ParsePlan(readGolden(t, file))
			if err != nil {
				t.Fatal(err)
			}
			if report := Run(plan, Options{}); report.Violation != nil {
				t.Error(report.Violation)
			}
		})
	}
}

func TestReferencesResolveToResponseHandles(t *testing.T) {
	task := wire.TaskHandle{TaskID: "12345678-1234-1234-1234-123456789012", SourceARN: wire.QueueARN(region, account, "q1")}
	known := &clients{answers: map[int]wire.Response{
		3: &wire.ReceiveMessageResponse{Messages: []wire.Message{{ReceiptHandle: "first"}, {ReceiptHandle: "second"}}},
		4: &wire.StartMessageMoveTaskResponse{TaskHandle: task.Encode()},
	}}
	entries := func(handles ...string) *wire.DeleteMessageBatchRequest {
		r := &wire.DeleteMessageBatchRequest{}
		for _, h := range handles {
			r.Entries = append(r.Entries, wire.DeleteMessageBatchEntry{ReceiptHandle: h})
		}
		return r
	}
	second, third, other := messageReference(3, 2), messageReference(3, 3), messageReference(5, 1)
	for _, c := range []struct {
		name        string
		asks, known wire.Request
		wants       wire.Request
	}{
		{name: "a message", asks: &wire.DeleteMessageRequest{ReceiptHandle: second},
			wants: &wire.DeleteMessageRequest{ReceiptHandle: "second"}},
		{name: "message index out of range", asks: &wire.DeleteMessageRequest{ReceiptHandle: third}},
		{name: "no answer", asks: &wire.ChangeMessageVisibilityRequest{ReceiptHandle: other}},
		{name: "a message of a task", asks: &wire.DeleteMessageRequest{ReceiptHandle: messageReference(4, 1)}},
		{name: "no reference", asks: &wire.DeleteMessageRequest{ReceiptHandle: "#/"},
			wants: &wire.DeleteMessageRequest{ReceiptHandle: "#/"}},
		{name: "a part of a batch", asks: entries(third, second, other, "#x"), known: entries(second, "#x"), wants: entries("second",
			"#x")},
		{name: "no entry of a batch", asks: entries(third, other)},
		{
			name: "a task", asks: &wire.CancelMessageMoveTaskRequest{TaskHandle: taskReference(4)},
			wants: &wire.CancelMessageMoveTaskRequest{TaskHandle: task.Encode(), Task: task, Source: "q1"},
		},
		{name: "the task of a receive", asks: &wire.CancelMessageMoveTaskRequest{TaskHandle: taskReference(3)}},
	} {
		step, got, ok := known.resolve(Step{Request: c.asks})
		if ok != (c.wants != nil) || (ok && !reflect.DeepEqual(got, c.wants)) {
			t.Errorf("%s: %s becomes %s, want %s", c.name, inspect.JSON(c.asks), inspect.JSON(got), inspect.JSON(c.wants))
		}
		if c.known == nil {
			c.known = c.asks
		}
		if ok && !reflect.DeepEqual(step.Request, c.known) {
			t.Errorf("%s: what is known of %s is %s, want %s", c.name, inspect.JSON(c.asks), inspect.JSON(step.Request), inspect.JSON(c.known))
		}
	}
}

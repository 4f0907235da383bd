package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/sim/world"
)

// failingPlan returns a plan that fails, even without clients, because its disks are too slow for a leader to last.
func failingPlan(t *testing.T) string {
	t.Helper()
	plan := world.Run(world.NewPlan(2, world.Lite), world.Options{}).Plan
	var lines []string
	for line := range strings.Lines(plan.Text("")) {
		if strings.HasPrefix(line, "disk-latency ") {
			line = "disk-latency 700ms\n"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "")
}

func TestShrinkingIsIndependentOfWorkerCount(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	j := runner.Job{Plan: failingPlan(t)}
	var plans []string
	for _, workers := range []int{1, 3} {
		s, err := runner.Shrink(context.Background(), program, j, workers, 5*time.Minute, nil)
		if err != nil {
			t.Fatal(err)
		}
		if steps, faults := s.Failing.Plan.Size(); steps+faults > 0 {
			t.Errorf("%d workers leave %s", workers, s.Size())
		}
		again, err := world.ParsePlan(s.Best.Plan)
		if err != nil {
			t.Fatal(err)
		}
		if report := world.Run(again, world.Options{}); report.Violation == nil || report.Violation.Kind() != s.Best.Violation.Kind() {
			t.Errorf("the shrunk plan gives %v, want %v", report.Violation, s.Best.Violation)
		}
		plans = append(plans, s.Best.Plan)
	}
	if plans[0] != plans[1] {
		t.Errorf("one worker gives\n%s\nthree give\n%s", plans[0], plans[1])
	}
}

func TestShrinkingStopsAtTimeLimit(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	j := runner.Job{Plan: failingPlan(t)}
	s, err := runner.Shrink(ctx, program, j, 2, time.Hour, nil)
	if err != nil {
		t.Fatal(err)
	}
	if s.Attempts != 0 || !s.CutShort || s.Best.Violation == nil {
		t.Errorf("after an interrupt %d candidates are run and the best run fails with %v", s.Attempts, s.Best.Violation)
	}
}

func TestShrinkingSavesBestPlanAtTimeLimit(t *testing.T) {
	file := filepath.Join(t.TempDir(), "min.plan")
	s, _, err := shrinkToFile(runner.Job{Plan: failingPlan(t)}, 1, 0, file)
	if err != nil {
		t.Fatal(err)
	}
	if saved, err := os.ReadFile(file); err != nil || string(saved) != s.Best.Plan {
		t.Errorf("the file has %d bytes (%v), want the %d of the best plan", len(saved), err, len(s.Best.Plan))
	}
}

func TestShrinkingSaysIfTheFailureNeedsNoStep(t *testing.T) {
	t.Chdir(t.TempDir())
	writePlan(t, "mine.plan", slowDisks)
	wantOutput(t, "shrink --plan mine.plan --budget 1ns --workers 1", noStepsNote)
}

func TestPassingRunCannotBeShrunk(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := runner.Shrink(context.Background(), program, runner.Job{Seed: 2, Profile: world.Lite}, 1, time.Minute, nil); err == nil {
		t.Error("a run that passes is shrunk")
	}
}

// slowDisks is a plan without steps that fails, and oneStep a step that it does not need.
const (
	slowDisks = "sqssim plan 3\nseed 2\nnodes 3\nclients 1\nqueues q\nchaos 1s\ntick 50ms\nelection-ticks 4\ndisk-latency 2s\n"
	oneStep   = "1ms fault crash n1 for 1ms\n"
)

func TestShrinkingKeepsOnlyASmallerPlanOfTheSameFailure(t *testing.T) {
	t.Chdir(t.TempDir())
	writePlan(t, "mine.plan", slowDisks+oneStep)
	for earlier, outcome := range map[string]string{
		slowDisks:                     "kept",
		slowDisks + oneStep + oneStep: "written",
		strings.Replace(slowDisks, "seed 2", "seed 3", 1):      "written",
		strings.Replace(slowDisks, "disk-latency 2s\n", "", 1): "written", // it passes
	} {
		writePlan(t, "out/seed-2.min.plan", earlier)
		wantOutput(t, "shrink --plan mine.plan --budget 1ns --workers 1", outcome+": out/seed-2.min.plan")
		if now, err := os.ReadFile("out/seed-2.min.plan"); err != nil || (string(now) == earlier) != (outcome == "kept") {
			t.Errorf("%v: want %s, but the file changed from\n%s\nto\n%s", err, outcome, earlier, now)
		}
	}
}

// The run passes and the mutant does not exist, so only a check that precedes both can report the output.
func TestUnusableOutputIsRejectedBeforeAnyWork(t *testing.T) {
	t.Chdir(t.TempDir())
	writePlan(t, "in/mine.plan", strings.Replace(slowDisks, "disk-latency 2s\n", "", 1))
	for args, kind := range map[string]string{
		"shrink --out in":                  "file",
		"shrink --out new/":                "file",
		"shrink --out in/mine.plan/x":      "file",
		"shrink --out in --mutant unknown": "file",
		"explain --out in":                 "file",
		"replay --out in/mine.plan":        "directory",
	} {
		wantOutput(t, args+" --plan in/mine.plan", "--out needs a writable "+kind)
	}
	wantOutput(t, "replay --plan in/mine.plan --trace --out in", "written: in/seed-2.trace")
	if files, err := os.ReadDir("in"); err != nil || len(files) != 2 {
		t.Errorf("the directory has %v (%v), want the plan and the trace", files, err)
	}
}

func TestExplainChecksItsOutputFirstAndListsItsFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	writePlan(t, "in/mine.plan", slowDisks)
	wantOutput(t, "explain --plan in/mine.plan --budget 1ns --out in", "--out needs a writable file")
	if _, err := os.Stat("in.min.plan"); err == nil {
		t.Error("explain has shrunk the plan, although it cannot write the page")
	}
	wantOutput(t, "explain --plan in/mine.plan --budget 1ns", "written: out/seed-2.html", "written: out/seed-2.min.plan")
}

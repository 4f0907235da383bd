package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sqsd/model"
	"sqsd/sim/world"
)

func TestReplayWritesTraceOfPassingRunOnRequest(t *testing.T) {
	var traces [][]byte
	for _, more := range [][]string{{"--trace"}, {"--trace", "--store", "pebble"}, nil} {
		dir := filepath.Join(t.TempDir(), "new")
		ok, err := replay(append([]string{"--seed", "2", "--profile", "lite", "--out", dir}, more...))
		if !ok || err != nil {
			t.Fatalf("%v: %v, %v", more, ok, err)
		}
		trace, err := os.ReadFile(filepath.Join(dir, "seed-2.trace"))
		if (err == nil) != (more != nil) {
			t.Errorf("%v: the trace is read with %v", more, err)
		}
		traces = append(traces, trace)
	}
	if len(traces[0]) == 0 || !bytes.Equal(traces[0], traces[1]) {
		t.Errorf("the traces of a run on two stores have %d and %d bytes, want the same", len(traces[0]), len(traces[1]))
	}
}

func TestReplayOfFailureWritesAllDocumentedFiles(t *testing.T) {
	dir := t.TempDir()
	plan := filepath.Join(dir, "seed-2.min.plan")
	if err := os.WriteFile(plan, []byte(failingPlan(t)), 0o644); err != nil {
		t.Fatal(err)
	}
	if ok, err := replay([]string{"--plan", plan, "--out", dir}); ok || err != nil {
		t.Fatalf("%v, %v", ok, err)
	}
	for _, what := range []string{".html", ".trace", ".plan", ".history.jsonl"} {
		if info, err := os.Stat(filepath.Join(dir, "seed-2"+what)); err != nil || info.Size() == 0 {
			t.Errorf("seed-2%s: %v", what, err)
		}
	}
}

func TestReplayRejectsConflictingFlagsBeforeItBuildsOrRuns(t *testing.T) {
	for args, want := range map[string]string{
		"--trace --calls f":        "--calls cannot be combined with --trace",
		"--store pebble --calls f": "cannot be combined with --store pebble",
		"--node 1":                 "--node needs --calls",
	} {
		// Any later check would fail on the mutant instead.
		if _, err := replay(strings.Fields("--seed 2 --mutant unknown " + args)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", args, err, want)
		}
	}
}

func TestReplayRejectsASelectionOutsideTheRun(t *testing.T) {
	t.Setenv("PATH", "") // an attempt to build fails at once
	for args, want := range map[string]string{
		"--shard 9": "no shard 9: want one of [0", "--from 10h": "no steps from 10h0m0s on: its last one",
		"--calls f --shard 9": "no shard 9", "--calls f --from 10h": "no steps from 10h0m0s on",
	} {
		if _, err := replay(strings.Fields("--seed 2 --profile lite " + args)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", args, err, want)
		}
	}
}

func TestPlanInManualRunsCompletely(t *testing.T) {
	plan := manualPlan(t)
	t.Chdir(t.TempDir())
	writePlan(t, "a.plan", plan)
	out := wantOutput(t, "replay --plan a.plan --trace", "faults in the plan\n", "operations executed, including", "\npassed\n")
	if strings.Contains(out, "did not run") {
		t.Error(out)
	}
	traces, _ := filepath.Glob("out/seed-*.trace") // the pattern is valid
	holds(t, strings.Join(traces, ""), "fault crash n1", "admin add-shards")
}

func TestReplayNamesTheStepsThatDidNotRun(t *testing.T) {
	plan := manualPlan(t) + `
2s #20 client 0 -> n2 DeleteMessage {"QueueUrl":"q0","ReceiptHandle":"#1/1"}
1m #21 client 0 -> n2 ListQueues {}
1m #22 client 0 -> n2 ListQueues {}
9s fault crash n2 for 1s
`
	t.Chdir(t.TempDir())
	writePlan(t, "a.plan", plan)
	wantOutput(t, "replay --plan a.plan --follow 20",
		"did not run: #20: no response has supplied the handle #1/1\n",
		"did not run: #21, #22: clients stop after chaos (8s) and settle (2s)\n",
		"did not run: 9s fault crash n2 for 1s: chaos ended at 8s\n",
		"step #20 did not run: no response")
}

func TestReplayPrintsEachFurtherKindOfViolationOnce(t *testing.T) {
	late := func(node int) *model.Violation {
		return model.NewViolation(model.ByMonitor, model.Live, "", "", "node %d is late", node)
	}
	lost := func(id string) *model.Violation {
		return model.NewViolation(model.ByInvariants, model.Durable, "q", id, "lost")
	}
	var out strings.Builder
	printAlso(&out, &world.Report{Violation: late(1), Also: []*model.Violation{late(2), lost("a"), lost("b")}})
	if want := "also: G1 violated, queue q, message a: lost\nfurther violations: 2, listed on the failure page\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}

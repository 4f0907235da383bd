package world

import (
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/node/replica"
)

func TestHooksCombineAndReplay(t *testing.T) {
	skipIfShort(t)
	plan := NewPlan(1, Lite)
	plan.Chaos, plan.keys, plan.work.together, plan.faults.weights = 4*time.Second, 100*time.Millisecond, 70, nil
	plan.faultFree = false // such runs hold no tasks
	for i := range hookKinds {
		plan.hooks = append(plan.hooks, enabledHook{&hookKinds[i], 50})
	}
	events := map[EventKind]int{}
	run := func() *Report { return Run(plan, Options{Watch: func(e Event) { events[e.Kind]++ }}) }
	probes, report := []replica.Probe{replica.ProbeEntryPipelined, "hook: hold-users", "hook: hold-request"}, run()
	isMissed := func(p replica.Probe) bool { return report.Probes[string(p)] == 0 }
	for plan.Seed < 20 && report.Violation == nil && slices.ContainsFunc(probes, isMissed) { // a short run holds few tasks
		plan.Seed++
		report = run()
	}
	if report.Violation != nil || events[EventHook] == 0 || events[EventHold] == 0 {
		t.Fatalf("violation %v and events %v, want a passing run with hooks and holds", report.Violation, events)
	}
	for _, probe := range probes {
		if isMissed(probe) {
			t.Errorf("the run does not reach %q", probe)
		}
	}
	saved, err := ParsePlan(report.Plan.Text(""))
	if err != nil {
		t.Fatal(err)
	}
	if hash := Run(saved, Options{}).Hash; hash != report.Hash {
		t.Errorf("the saved plan has the hash %x, want %x", hash, report.Hash)
	}
}

// A hold point that is named after a missing package would silently never match.
func TestHoldsNameOnlyPackagesOfTheNode(t *testing.T) {
	packages := map[string]bool{}
	err := filepath.WalkDir("../../node", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
			packages[filepath.Base(filepath.Dir(path))] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	for _, pkg := range waitsForCaller {
		if !packages[pkg] {
			t.Errorf("waitsForCaller names package %s, which is not in node", pkg)
		}
	}
	for _, kind := range taskHolds {
		if pkg := strings.TrimPrefix(string(kind.point), "hold-"); !packages[pkg] || slices.Contains(waitsForCaller, pkg) {
			t.Errorf("%s can never match: package %s is not in node, or is in waitsForCaller", kind.point, pkg)
		}
	}
	for command, points := range commandHolds {
		for _, point := range points {
			if !slices.ContainsFunc(taskHolds, func(kind hookKind) bool { return kind.point == point }) {
				t.Errorf("commandHolds names %s for %s, which is not among taskHolds", point, command)
			}
		}
	}
}

func TestShrinkingRemovesIrrelevantHooks(t *testing.T) {
	hooks, err := parseList("short-entry:5,early-save:25,hold-users:75", parseHook)
	if err != nil {
		t.Fatal(err)
	}
	best := Plan{hooks: hooks}
	for _, simplify := range hookSimplifications() {
		p := best
		if simplify(&p); strings.Contains(listText(p.hooks, enabledHook.text), "early-save") {
			best = p
		}
	}
	if got := listText(best.hooks, enabledHook.text); got != "early-save:100" {
		t.Errorf("the hooks are %s, want early-save:100", got)
	}
}

func TestInvalidHooksAreRejected(t *testing.T) {
	for _, text := range []string{"short-entry", "short-entry:0", "short-entry:101", "short:5"} {
		if _, err := parseHook(text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

package sweep

import (
	"fmt"
	"strings"
	"testing"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/model"
	"sqsd/sim/world"
)

func violation(g model.Guarantee, words string, values ...any) *model.Violation {
	return model.NewViolation(model.ByMonitor, g, "", "", words, values...)
}

func TestFailuresAreGroupedByErrorIgnoringQueueNodeAndAction(t *testing.T) {
	outage := func(g model.Guarantee, action, message string, shards any) *model.Violation {
		return violation(g, "%s %s, although %v had a quorum", action, fmt.Sprintf("failed with %q", message), shards)
	}
	rejected := func(g model.Guarantee, action, message string) *model.Violation {
		return violation(g, "%s returned %s, want success", action, message)
	}
	differs := violation(model.NoSilentCorruption, "node %d has another result", 2)
	seen := map[string]bool{}
	for _, same := range [][2]*model.Violation{
		{
			outage(model.Live, "Peek", "Not available: node 1 has no leader.", 1),
			outage(model.GracefulOverload, "Publish", "Not available: node 2 has no leader. Retry.", model.NewPhrase("%v and %v", 0, 2)),
		},
		{outage(model.Live, "Peek", "Not available: q0.fifo is full.", 1), outage(model.Live, "Peek", "Not available: q-heavy is full.", 2)},
		{
			rejected(model.Durable, "SendMessage", "AccessDenied: No SendMessage on q1."),
			rejected(model.FanOut, "Publish", "AccessDenied: No Publish on t0."),
		},
		{rejected(model.Durable, "SendMessage", "InternalFailure: Oops."), rejected(model.Durable, "TagQueue", "InternalFailure: Oops.")},
		{differs, violation(model.Durable, "%v, because %v", model.NewPhrase("it was lost"), differs.Text)},
		{{Panic: "a.go:1"}, {Panic: "a.go:1", Text: differs.Text}},
		{{Panic: "a.go:2"}, {Panic: "a.go:2", Queue: "q1"}},
	} {
		a, b := causeOf(same[0]), causeOf(same[1])
		if a != b || seen[a] {
			t.Errorf("got %q and %q, want one new cause", a, b)
		}
		seen[a] = true
	}
}

func TestFailureGroupsAreSortedByFrequencyAndSeedsByRunLength(t *testing.T) {
	all := newTally()
	for seed, events := range map[uint64]int{1: 5, 2: 30, 3: 10, 4: 20} {
		r := runner.Result{Seed: seed, Events: events, Violation: violation(model.Live, "node %d is late", seed)}
		if seed == 1 {
			r.Violation = violation(model.Durable, "lost")
		}
		all.add(runner.Outcome{Job: runner.Job{Seed: seed, Profile: world.Default}, Result: r}, true)
	}
	sum := summary{Failures: all.groups()}
	var out strings.Builder
	sum.printGroups(&out)
	const want = `cause 1 of 2: G10 node … is late
  seeds (3), shortest run first: 3 4 2
  seed 3: G10 violated: node 3 is late
     go run ./cmd/sqssim replay --seed 3
     go run ./cmd/sqssim shrink --seed 3
cause 2 of 2: G1 lost
`
	if !strings.HasPrefix(out.String(), want) || sum.Failures[0].Seed != 2 {
		t.Errorf("got the lowest seed %d and\n%s\nwant 2 and\n%s", sum.Failures[0].Seed, &out, want)
	}
}

func TestFailuresThatCanBeShrunkComeFirst(t *testing.T) {
	all := newTally()
	for i, words := range []string{"early", "early", "lost", "lost", "early"} {
		r := runner.Result{Seed: uint64(i), Events: i, Violation: violation(model.Durable, words+" at step %d", i)}
		if i != 3 {
			r.Violation.Scenario = "timed"
		}
		all.add(runner.Outcome{Job: runner.Job{Seed: r.Seed, Profile: world.Default}, Result: r}, true)
	}
	if listed, reported := all.groups()[0].Runs[0].Seed, all.ranked()[0].job.Seed; listed != 3 || reported != 3 {
		t.Errorf("the summary begins with seed %d and the report with %d, want 3", listed, reported)
	}
}

package sweep

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/model"
	"sqsd/sim/world"
)

func TestFailureCommandsAreRunnable(t *testing.T) {
	usual := runner.Job{Seed: 8, Profile: world.Moves}
	other, pebble := usual, usual
	other.Other, pebble.Pebble = true, true
	ran := func(j runner.Job, hash uint64) runner.Outcome {
		return runner.Outcome{Job: j, Result: runner.Result{Seed: j.Seed, Hash: hash}}
	}
	const (
		replay = "go run ./cmd/sqssim replay --seed 8 --profile moves"
		diff   = "diff out/a/seed-8.trace out/b/seed-8.trace"
	)
	for _, c := range []struct {
		name     string
		outcomes []runner.Outcome
		want     []string
	}{
		{"a violation can be shrunk",
			[]runner.Outcome{{Job: usual, Result: runner.Result{Seed: 8, Violation: &model.Violation{Guarantee: model.Durable}}}},
			[]string{replay, "go run ./cmd/sqssim shrink --seed 8 --profile moves"}},
		{"a hung run cannot be shrunk", []runner.Outcome{{Job: usual, Err: runner.ErrHung}}, []string{replay}},
		{"a crashed run cannot be shrunk", []runner.Outcome{{Job: usual, Err: errors.Join(runner.ErrDied)}}, []string{replay}},
		{"two processes", []runner.Outcome{ran(usual, 1), ran(other, 2)}, []string{
			"GOMAXPROCS=1 GOGC=600 " + replay + " --trace --out out/a",
			"GOMAXPROCS=4 GOGC=25 " + replay + " --trace --out out/b", diff}},
		{"two stores, the sample ended first", []runner.Outcome{ran(pebble, 1), ran(usual, 2)}, []string{
			"GOMAXPROCS=1 GOGC=600 " + replay + " --store pebble --trace --out out/a",
			"GOMAXPROCS=1 GOGC=600 " + replay + " --trace --out out/b", diff}},
	} {
		t.Run(c.name, func(t *testing.T) {
			all := newTally()
			var failures []*failure
			for _, o := range c.outcomes {
				failures = append(failures, all.add(o, !o.Job.Pebble)...)
			}
			if len(failures) != 1 || !slices.Equal(failures[0].commands, c.want) {
				t.Errorf("%v, want the commands %q", failures, c.want)
			}
		})
	}
}

func TestSweepReportsPairCoverageAndRequiresFeasiblePairs(t *testing.T) {
	possible := slices.DeleteFunc(world.Pairs(), func(p world.Pair) bool { return p.Impossible() != "" })
	s := &sweeping{now: time.Now, total: newTally()}
	r := runner.Result{Probes: map[string]int{possible[0].Probe(): 3}}
	s.total.add(runner.Outcome{Job: runner.Job{Profile: world.Default}, Result: r}, true)
	if missing := s.summary().NotReached; len(missing) > 0 {
		t.Errorf("one seed should have reached %q", missing)
	}
	s.total.runs[world.Default], s.total.runs[world.Recovery] = 1_000_000, 1_000_000
	sum := s.summary()
	for _, p := range world.Pairs() {
		if got, want := slices.Contains(sum.NotReached, p.Probe()), slices.Contains(possible[1:], p); got != want {
			t.Errorf("%v is reported as missing: %t, want %t", p, got, want)
		}
	}
	var out strings.Builder
	sum.printProbes(&out)
	sum.print(&out)
	for _, want := range []string{
		"overlaps:  1 of 73 possible pairs of activities, 0 of 269 possible pairs of features", "\n 2 fair queues           -\n",
		"\n 2 rebalance             1\n", "- purge + sleep is impossible: ",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
}

package main

import (
	"errors"
	"os/exec"
	"strings"
	"testing"
	"time"

	"sqsd/model"
	"sqsd/sim/mutants/auto"
)

func TestVerdictsOnAutomaticMutants(t *testing.T) {
	a := autoTest{runs: 25}
	for seed := range 40 {
		o := outcome{job: job{Seed: uint64(seed)}, result: result{Hits: map[string]int{"common": seed, "rare": seed / 37}}}
		a.baseline = append(a.baseline, baselineRun{outcome: o})
	}
	for _, c := range []struct {
		id                string
		outcome           outcome
		runs              uint
		verdict, evidence string
	}{
		{"dead", outcome{}, 0, autoNotReached, ""},
		{"rare", outcome{}, 3, autoUnchanged, "3 reach it"},
		{"common", outcome{}, unchangedRuns, autoUnchanged, "39 reach it"},
		{"common", outcome{result: result{Hash: 1}}, 25, autoSurvived, "25 changed"},
		{"common", outcome{result: result{Violation: &model.Violation{Guarantee: model.Durable}}}, 1, autoCaught, "G1:"},
		{"common", outcome{err: errOverLimit}, 1, autoCaught, "limit:"},
		{"common", outcome{err: errDied}, 1, autoCaught, "--seed 39"}, // the seed with the most hits
	} {
		r, err := a.search(auto.Site{ID: c.id}, func(b baselineRun) (outcome, error) {
			c.outcome.job = b.job
			return c.outcome, nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if verdict, evidence := r.verdict(); verdict != c.verdict || r.Runs != c.runs || !strings.Contains(evidence, c.evidence) {
			t.Errorf("got %s after %d runs (%s), want %s after %d (%s)", verdict, r.Runs, evidence, c.verdict, c.runs, c.evidence)
		}
	}
}

func TestAnEndlessLoopIsACatchButASignalIsNot(t *testing.T) {
	for script, caught := range map[string]bool{"while :; do :; done": true, "kill $$": false} {
		command := exec.Command("sh", "-c", script)
		if err := command.Start(); err != nil {
			t.Skip(err)
		}
		_, failure := supervise(t.Context(), command.Process, 100*time.Millisecond, command.Wait)
		if err := interruption(t.Context(), command.ProcessState, failure); errors.Is(failure, errOverLimit) != caught || (err == nil) != caught {
			t.Errorf("%s: got the failure %v and the interruption %v", script, failure, err)
		}
	}
}

func TestFlagsOfTheOtherKindOfMutantAreRejected(t *testing.T) {
	for args, want := range map[string]string{
		"--unit-tests":        "--unit-tests needs automatic mutants",
		"--sample 3 --record": "--record applies only to catalog mutants",
		"--sample 3 --runs 0": "must be at least 1",
	} {
		if _, err := runMutants(strings.Fields(args)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", args, err, want)
		}
	}
}

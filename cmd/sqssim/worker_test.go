package main

import (
	"bytes"
	"encoding/json"
	"testing"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/sim/world"
)

func TestWorkerReportsWholeFailure(t *testing.T) {
	text, err := json.Marshal(runner.Job{Plan: failingPlan(t)})
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if err := runner.Work(bytes.NewReader(text), &out); err != nil {
		t.Fatal(err)
	}
	var r runner.Result
	if err := json.Unmarshal(out.Bytes(), &r); err != nil {
		t.Fatal(err)
	}
	plan, err := world.ParsePlan(failingPlan(t))
	if err != nil {
		t.Fatal(err)
	}
	v := world.Run(plan, world.Options{}).Violation
	if got := r.Violation; got == nil || got.Error() != v.Error() || got.Kind() != v.Kind() || got.Check != v.Check {
		t.Errorf("the worker says %+v of %+v", got, v)
	}
}

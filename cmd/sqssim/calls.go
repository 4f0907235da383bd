package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"sqsd/cmd/sqssim/internal/mutate"
	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/sim/calls"
	"sqsd/sim/explain"
	"sqsd/sim/world"
)

// callsCommand is the hidden command with which an instrumented binary serves a callsRequest.
const callsCommand = "calls-worker"

type callsRequest struct {
	Job   runner.Job
	Query explain.CallQuery
	Hash  uint64 // of the run's trace
}

// listCalls returns the selected calls of a run. Unless this binary is instrumented, it builds one that is.
func listCalls(request callsRequest, mutant string) (lines []explain.TraceLine, err error) {
	if calls.Instrumented {
		return request.list()
	}

	in, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}

	fmt.Fprintln(os.Stderr, "building sqssim with a record of function calls, which takes minutes the first time")
	out, err := mutate.RunInstrumented(mutant, bytes.NewReader(in), callsCommand)
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(out, &lines)
	return lines, err
}

func (r callsRequest) list() ([]explain.TraceLine, error) {
	if _, err := r.Job.LoadPlan(); err != nil {
		return nil, err
	}

	lines, hash, err := explain.Calls(func() world.Plan { plan, _ := r.Job.LoadPlan(); return plan }, r.Query)
	if err == nil && hash != r.Hash {
		return nil, fmt.Errorf("the source here runs trace %016x, want %016x: rebuild sqssim from it", hash, r.Hash)
	}
	return lines, err
}

func serveCalls(in io.Reader, out io.Writer) error {
	var request callsRequest
	if err := json.NewDecoder(in).Decode(&request); err != nil {
		return err
	}

	lines, err := request.list()
	if err != nil {
		return err
	}
	return json.NewEncoder(out).Encode(lines)
}

func printLines(out io.Writer, lines []explain.TraceLine) {
	for _, line := range lines {
		fmt.Fprintln(out, line.Text)
	}
}

package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/sim/explain"
	"sqsd/sim/world"
)

// replay reruns one run, and writes its files if it fails or if they are requested.
func replay(args []string) (bool, error) {
	var from source
	flags := flag.NewFlagSet("replay", flag.ExitOnError)
	from.flagsFor(flags)
	var follow following
	follow.flagsFor(flags)
	out := flags.String("out", "out", "write the trace, plan, history and failure page to this `directory`")
	trace := flags.Bool("trace", false, "write the trace even if the run passes")
	j, err := from.parse(flags, args, func() error { return follow.check(*trace) })
	if err != nil {
		return false, err
	}

	plan, err := j.LoadPlan()
	if err != nil {
		return false, err
	}

	fmt.Println(plan.String())
	options := world.Options{Pebble: j.Pebble}
	recording := follow.watch(&options)
	report := world.Run(plan, options)

	fmt.Printf("trace %016x\n", report.Hash)
	fmt.Printf("%d operations executed, including those of the final checks; %d commands, %d events, %v simulated, %s\n",
		report.Operations, report.Commands, report.Events, report.Virtual, runtime.Version())
	printSkipped(os.Stdout, report.Skipped)
	if report.Inconclusive > 0 {
		fmt.Printf("inconclusive: %s\n", runner.DescribeInconclusive(report.Inconclusive, report.Searches))
	}
	if report.Violation == nil {
		fmt.Println("passed")
	} else {
		fmt.Printf("FAIL %v\n", report.Violation)
		printAlso(os.Stdout, report)
	}
	if report.Plan.Scenario != plan.Scenario {
		fmt.Printf("scenario %s has its own replicas and operations: to follow them, use the plan that replay writes\n", report.Plan.Scenario)
	}

	if recording != nil {
		if err := recording.Check(follow.Selection); err != nil { // before --calls builds a binary
			return false, err
		}
	}
	if follow.calls != "" {
		lines, err := listCalls(callsRequest{j, follow.callQuery(report), report.Hash}, from.mutant)
		printLines(os.Stdout, lines)
		return report.Violation == nil, err
	}
	if recording != nil {
		if err := follow.print(os.Stdout, report, recording); err != nil || !*trace {
			return report.Violation == nil, err
		}
	}

	stem := filepath.Join(*out, stem(report.Plan.Seed))
	if report.Violation == nil {
		if !*trace {
			return true, nil
		}
		_, _, same, err := writeTrace(stem, j, report)
		if err == nil {
			fmt.Printf("written: %s.trace\n", stem)
		}
		return same, err
	}

	if report.Plan.Scenario != plan.Scenario {
		return false, from.replayScenario(stem, j, report)
	}
	return false, from.writeFailure(stem, j, report)
}

// replayScenario writes the files for the failure of an isolated scenario, whose steps are recorded only if it runs alone.
func (s *source) replayScenario(stem string, j runner.Job, whole *world.Report) error {
	alone := source{file: stem + ".plan", mutant: s.mutant}
	j = runner.Job{Plan: whole.Plan.Text(""), Pebble: j.Pebble}
	return alone.writeFailure(stem, j, world.Run(whole.Plan, world.Options{}))
}

// printAlso prints the first violation of each further kind. One of them may state the fault more exactly than the headline does.
func printAlso(out io.Writer, report *world.Report) {
	const maxKinds, maxLength = 8, 240
	isOther := func(v *model.Violation) bool { return world.FailureClass(v) != world.FailureClass(report.Violation) }
	kinds := lists.GroupBy(lists.Filter(report.Also, isOther), world.FailureClass)

	for _, same := range kinds[:min(len(kinds), maxKinds)] {
		line, _, _ := strings.Cut(same[0].Error(), "\n")
		fmt.Fprintf(out, "also: %.*s\n", maxLength, line)
	}
	if more := len(report.Also) - min(len(kinds), maxKinds); more > 0 {
		fmt.Fprintf(out, "further violations: %d, listed on the failure page\n", more)
	}
}

// listedSteps is the number of skipped steps that replay names per reason.
const listedSteps = 10

// printSkipped prints the steps that did not run, grouped by reason.
func printSkipped(out io.Writer, skipped []world.SkippedStep) {
	var reasons []string
	steps := map[string][]string{}
	for _, s := range skipped {
		if steps[s.Reason] == nil {
			reasons = append(reasons, s.Reason)
		}
		steps[s.Reason] = append(steps[s.Reason], s.Name)
	}

	for _, reason := range reasons {
		names := steps[reason]
		if more := len(names) - listedSteps; more > 0 {
			names = append(names[:listedSteps], fmt.Sprintf("and %d more", more))
		}
		fmt.Fprintf(out, "did not run: %s: %s\n", strings.Join(names, ", "), reason)
	}
}

// writeTrace repeats the run with recording enabled, writes the trace, and reports whether the hash is the same.
func writeTrace(stem string, j runner.Job, report *world.Report) (again *world.Report, recording *explain.Recording, same bool, err error) {
	if again, recording, err = record(j); err != nil {
		return nil, nil, false, err
	}
	same = again.Hash == report.Hash
	if !same {
		fmt.Printf("not deterministic: the second run has trace %016x\n", again.Hash)
	}
	return again, recording, same, runner.WriteFile(stem+".trace", recording.Trace.Bytes())
}

// writeFailure writes the files that help to debug a failed run.
func (s *source) writeFailure(stem string, j runner.Job, report *world.Report) error {
	path := func(what string) string { return stem + what }
	again, recording, _, err := writeTrace(stem, j, report)
	if err != nil {
		return err
	}

	if err := writeHistory(path(".history.jsonl"), &again.History); err != nil {
		return err
	}
	if err := os.WriteFile(path(".plan"), []byte(report.Plan.Text(runner.Comment(report))), 0o644); err != nil {
		return err
	}

	if again.Violation != nil {
		err = writePage(path(".html"), []string{s.replay(j)}, j, again, recording)
	}
	fmt.Printf("written: %s, %s, %s\n", path(".trace"), path(".plan"), path(".history.jsonl"))
	return err
}

// writeHistory writes operations and commits, one JSON object per line.
func writeHistory(path string, h *model.History) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}

	lines := json.NewEncoder(file)
	for i := range h.Operations {
		if err := lines.Encode(struct {
			Operation *model.Operation
			Action    string
		}{&h.Operations[i], h.Operations[i].Request.Action()}); err != nil {
			return err
		}
	}

	for i := range h.Commits {
		if err := lines.Encode(struct {
			Commit *model.Commit
			Action string
		}{&h.Commits[i], h.Commits[i].Request.Action()}); err != nil {
			return err
		}
	}
	return file.Close()
}

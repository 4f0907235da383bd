package main

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/sim/explain"
	"sqsd/sim/world"
)

// explainRun shrinks a failing run and writes its failure page.
func explainRun(args []string) (bool, error) {
	var from source
	flags := flag.NewFlagSet("explain", flag.ExitOnError)
	from.flagsFor(flags)
	budget := flags.Duration("budget", time.Minute, "time limit for shrinking; 0 explains the run unshrunk")
	workers := flags.Int("workers", runtime.NumCPU(), "number of parallel runs while shrinking")
	out := flags.String("out", "", "write the page to this `file` (default out/seed-N.html)")
	command := flags.String("command", "", "replay `command` to show on the page (default: sqssim replay for this run)")
	j, err := from.parse(flags, args)
	if err != nil {
		return false, err
	}

	report, recording, err := record(j)
	if err != nil {
		return false, err
	}
	if report.Violation == nil {
		fmt.Println("passed: nothing to explain")
		return true, nil
	}

	if *out == "" {
		*out = filepath.Join("out", stem(report.Plan.Seed)+".html")
	}
	if err := runner.CheckWritable(*out); err != nil {
		return false, fmt.Errorf("--out needs a writable file: %w", err)
	}
	if *command == "" {
		*command = from.replay(j)
	}

	commands := []string{*command}
	var facts []explain.Fact
	if *budget > 0 || report.Violation.Scenario != "" { // only the plan of a scenario records it
		plan := (*out)[:len(*out)-len(filepath.Ext(*out))] + ".min.plan"
		s, saved, err := shrinkToFile(j, *workers, *budget, plan)
		if err != nil {
			return false, err
		}
		defer fmt.Println(saved) // next to the page
		if s.CutShort {
			facts = append(facts, explain.Fact{Name: "Shrinking", Text: cutShortNote})
		}

		j = runner.Job{Pebble: j.Pebble, Plan: s.Best.Plan}
		if report, recording, err = record(j); err != nil {
			return false, err
		}
		commands = []string{runner.WithMutant(runner.PlanCommand(plan, j.Pebble), from.mutant), *command}
	}

	fmt.Printf("FAIL %v\n", report.Violation)
	return false, writePage(*out, commands, j, report, recording, facts...)
}

// record executes a run and records all its events.
func record(j runner.Job) (*world.Report, *explain.Recording, error) {
	plan, err := j.LoadPlan()
	if err != nil {
		return nil, nil, err
	}
	recording := &explain.Recording{}
	options := world.Options{Pebble: j.Pebble}
	recording.Watch(&options)
	return world.Run(plan, options), recording, nil
}

// mostShown is the maximum number of operations and faults in a plan that a page shows.
const mostShown = 200

// writePage writes the page of a failed run to a file.
func writePage(path string, commands []string, j runner.Job, report *world.Report, recording *explain.Recording,
	facts ...explain.Fact) error {
	page, err := explain.New(report, recording)
	if err != nil {
		return err
	}
	page.Commands = commands
	page.Facts = append(page.Facts, facts...)

	printFacts(os.Stdout, page.Lead)
	if !j.Pebble {
		fmt.Printf("calls: %s %s\n", commands[0], page.CallFlags)
	}
	fmt.Printf("steps: %s %s\n", commands[0], page.FollowFlags)

	if steps, faults := report.Plan.Size(); steps+faults <= mostShown {
		page.Plan = report.Plan.ShortText("")
	}

	var html bytes.Buffer
	if err := page.Write(&html); err != nil {
		return err
	}
	if err := runner.WriteFile(path, html.Bytes()); err != nil {
		return err
	}
	fmt.Printf("written: %s\n", path)
	return nil
}

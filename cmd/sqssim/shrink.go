package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"sqsd/cmd/internal/outfile"
	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqssim/internal/runner"
)

const cutShortNote = "stopped early, so some steps and settings may be irrelevant; run sqssim shrink on the plan to continue"

const noStepsNote = "the plan has no steps: the failure is in a scenario or a final phase, whose requests and faults follow from the " +
	"seed and cannot be removed; replay the plan, and read them on its failure page"

// shrinkRun shrinks a failing run and writes the resulting plan.
func shrinkRun(args []string) error {
	var from source
	flags := flag.NewFlagSet("shrink", flag.ExitOnError)
	from.flagsFor(flags)
	budget := flags.Duration("budget", time.Minute, "time limit after the first run; then, or on an interrupt, the smallest plan is written")
	workers := flags.Int("workers", runtime.NumCPU(), "number of parallel runs")
	out := flags.String("out", "", "write the plan to this `file` (default out/seed-N.min.plan)")
	j, err := from.parse(flags, args)
	if err != nil {
		return err
	}

	if *out == "" {
		plan, err := j.LoadPlan()
		if err != nil {
			return err
		}
		*out = filepath.Join("out", stem(plan.Seed)+".min.plan")
	}

	began := time.Now()
	s, saved, err := shrinkToFile(j, *workers, *budget, *out)
	if err != nil {
		return err
	}

	fmt.Printf("shrunk to %s in %d runs and %.0f s, %s\n", s.Size(), s.Attempts, time.Since(began).Seconds(), saved)
	if s.CutShort {
		fmt.Println("shrinking", cutShortNote)
	}
	if steps, faults := s.Failing.Plan.Size(); steps+faults == 0 {
		fmt.Println(noStepsNote)
	}
	fmt.Printf("FAIL %v\n%s", s.Best.Violation, runner.Indented([]string{runner.WithMutant(runner.PlanCommand(*out, j.Pebble), from.mutant)}))
	return nil
}

// shrinkToFile shrinks with this binary, until the budget ends or the user interrupts it. It saves each smaller plan at once, unless the
// file has an even smaller one for the same failure: then that is the result. outcome describes which happened.
func shrinkToFile(j runner.Job, workers int, budget time.Duration, file string) (s *runner.Shrinking, outcome string, err error) {
	program, err := runner.Self()
	if err != nil {
		return nil, "", err
	}

	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	line := runner.NewProgress(os.Stderr)
	defer line.End()

	began := time.Now()
	var saved string
	var saveErr error
	earlier := runSaved(ctx, program, file, j.Pebble)
	s, err = runner.Shrink(ctx, program, j, workers, budget, func(s *runner.Shrinking) {
		if earlier != nil && !earlier.Beats(s) {
			earlier = nil
		}
		if earlier == nil && s.Best.Plan != saved {
			saved = s.Best.Plan
			saveErr = outfile.Replace(file, []byte(saved)) // the file may have the only copy of the plan
			if saveErr != nil {
				cancel()
			}
		}
		line.Show("%s left after %d runs and %.0f s", s.Size(), s.Attempts, time.Since(began).Seconds())
	})

	if err == nil && earlier != nil {
		s.Best = earlier.Best
		s.Failing = earlier.Failing
		return s, "kept: " + file + " (an earlier search found this smaller plan)", nil
	}
	return s, "written: " + file, cmp.Or(err, saveErr)
}

// runSaved runs the plan in a file, because the code may have changed since it was saved. It returns nil unless there is one that fails.
func runSaved(ctx context.Context, program, file string, pebble bool) *runner.Shrinking {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return nil
	}

	plan, err := text.ReadCommented(file, maxPlan)
	if err != nil || plan == "" {
		return nil
	}
	s, _ := runner.Shrink(ctx, program, runner.Job{Plan: plan, Pebble: pebble}, 1, 0, nil)
	return s
}

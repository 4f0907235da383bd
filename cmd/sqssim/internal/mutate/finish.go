package mutate

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"time"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/sim/mutants"
)

// finish reports a search that has ended, and records, shrinks and explains its catch as far as that was requested.
func (c *campaign) finish(ctx context.Context, s *search) error {
	for j, f := range c.known {
		if j == jobFor(j.Seed, s.profiles) && s.isReachedBy(f) {
			s.ReachingSeeds++
		}
	}

	c.printRow(s)
	err := c.update(func() { c.finished = append(c.finished, s) })
	if s.Catch == nil || s.Catch.check == "" { // A run that crashes leaves no plan or page.
		return err
	}

	if err == nil && c.record && s.Catch.Seed != 0 {
		err = c.saveSeed(s.ID, s.Catch.Seed)
	}
	if err == nil && c.shrink {
		err = c.shrinkCatch(ctx, s)
	}
	if err == nil && c.explain != "" {
		err = c.explainCatch(ctx, s)
	}
	return err
}

func (c *campaign) shrinkCatch(ctx context.Context, s *search) error {
	began := time.Now()
	shrunk, err := runner.Shrink(ctx, c.binary(s.ID), s.Catch.job, c.workers, c.budget, nil)
	if err != nil {
		return fmt.Errorf("shrinking %s: %w", s.ID, err)
	}

	steps, faults := shrunk.Failing.Plan.Size()
	s.shrunkSize = steps + faults
	c.printf("    shrunk to %s in %.1f s\n", shrunk.Size(), time.Since(began).Seconds())

	if c.out == "" {
		return nil
	}
	return runner.WriteFile(filepath.Join(c.out, s.ID+".plan"), []byte(shrunk.Best.Plan))
}

func (c *campaign) explainCatch(ctx context.Context, s *search) error {
	page := filepath.Join(c.explain, s.ID+".html")
	args := []string{"--seed", fmt.Sprint(s.Catch.Seed), "--profile", string(s.Catch.Profile)}
	if s.Catch.Seed == 0 {
		args = []string{"--plan", filepath.Join(c.root, mutants.PlanFile(s.ID))}
	}
	args = append(args, "--out", page, "--mutant", s.ID, "--budget", c.budget.String(), "--workers", fmt.Sprint(c.workers))

	run := exec.CommandContext(ctx, c.binary(s.ID), append([]string{"explain"}, args...)...)
	if out, err := run.CombinedOutput(); run.ProcessState.ExitCode() != 1 { // the run must fail
		return fmt.Errorf("explaining %s: %v\n%s", s.ID, err, out)
	}
	c.printf("    page: %s\n", page)
	return nil
}

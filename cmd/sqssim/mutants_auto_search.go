package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"sqsd/sim/mutants/auto"
)

// baselineRun is a seed that passes without a mutant.
type baselineRun struct {
	outcome
	cpu time.Duration
}

// sweepBaseline records each seed's hits, trace hash and cost.
func (a *autoTest) sweepBaseline(ctx context.Context) error {
	workers := make([]limitedWorker, a.workers)
	for i := range workers {
		workers[i].program = filepath.Join(a.dir, unmutatedName)
		defer workers[i].stop()
	}
	err := a.each(ctx, "baseline seeds", int(a.seeds), func(worker, i int) error {
		j := job{Seed: uint64(i + 1), Profile: a.profiles[(i+1)%len(a.profiles)]}
		o, cpu, err := workers[worker].do(ctx, j, runLimit)
		if err != nil {
			return err
		}
		if c := catchOf(o); c != nil {
			return a.leaveOut(commandLine("replay", j) + ": " + c.Headline)
		}
		return a.update(func() { a.baseline = append(a.baseline, baselineRun{o, cpu}) })
	})
	if err == nil && len(a.baseline) == 0 {
		return errors.New("every seed fails without a mutant")
	}
	slices.SortFunc(a.baseline, func(x, y baselineRun) int { return int(x.job.Seed) - int(y.job.Seed) })
	return err
}

// promising yields runs in the order in which to try a mutant. It prefers many hits, few events, and profiles and coverage probes that
// the earlier runs lacked. The mean is added to each cost so that the smallest runs, in which little happens, do not always win.
func promising(runs []baselineRun, id string) iter.Seq[baselineRun] {
	return func(yield func(baselineRun) bool) {
		left, probes, profiles, mean := slices.Clone(runs), map[string]bool{}, map[string]int{}, 1
		for _, r := range runs {
			mean += r.result.Events / len(runs)
		}
		for len(left) > 0 {
			scores := make([]float64, len(left))
			for i, r := range left {
				novelty := 5
				for probe := range r.result.Probes {
					if !probes[probe] {
						novelty++
					}
				}
				scores[i] = math.Sqrt(float64(r.result.Hits[id]*novelty)) / float64((mean+r.result.Events)*(3+profiles[string(r.job.Profile)]))
			}
			best := slices.Index(scores, slices.Max(scores))
			if !yield(left[best]) {
				return
			}
			profiles[string(left[best].job.Profile)]++
			for probe := range left[best].result.Probes {
				probes[probe] = true
			}
			left = slices.Delete(left, best, best+1)
		}
	}
}

// simulate tests one mutant and records its result.
func (a *autoTest) simulate(ctx context.Context, s auto.Site) error {
	dir, err := os.MkdirTemp(a.dir, "") // IDs may differ only in case, which some file systems ignore.
	if err != nil {
		return err
	}
	w := limitedWorker{program: filepath.Join(dir, s.ID)}
	defer w.stop()
	if err := os.Link(filepath.Join(a.dir, unmutatedName), w.program); err != nil {
		return err
	}
	r, err := a.search(s, func(b baselineRun) (outcome, error) {
		o, _, err := w.do(ctx, b.job, cpuLimit(b.cpu))
		return o, err
	})
	if err != nil {
		return err
	}
	return a.update(func() { a.summary.Mutants = append(a.summary.Mutants, r) })
}

// search runs a mutant on the seeds that reach it until one fails.
func (a *autoTest) search(s auto.Site, run func(baselineRun) (outcome, error)) (*autoResult, error) {
	reaching := slices.DeleteFunc(slices.Clone(a.baseline), func(b baselineRun) bool { return b.result.Hits[s.ID] == 0 })
	r := &autoResult{Site: s, ReachingSeeds: len(reaching)}
	for b := range promising(reaching, s.ID) {
		o, err := run(b)
		if err != nil {
			return nil, err
		}
		if r.Runs++; o.result.Hash != b.result.Hash {
			r.ChangedTraces++
		}
		if r.Catch = catchOf(o); r.Catch != nil || r.Runs == a.runs || r.Runs == unchangedRuns && r.ChangedTraces == 0 {
			break
		}
	}
	return r, nil
}

// catchOf returns nil if a run has passed.
func catchOf(o outcome) *autoCatch {
	c := &autoCatch{Seed: o.job.Seed, Profile: o.job.Profile, Guarantee: "crash"}
	switch v := o.result.Violation; {
	case v != nil:
		c.Guarantee, o.err = string(v.Guarantee), v
	case errors.Is(o.err, errOverLimit):
		c.Guarantee = "limit"
	case o.err == nil:
		return nil
	}
	c.Headline = fmt.Sprintf("%.400s", o.err)
	return c
}

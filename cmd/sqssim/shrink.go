package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"time"

	"sqsd/model"
	"sqsd/sim"
	"sqsd/sim/shrink"
)

// shrinking looks for a small plan whose run fails as a given one does.
type shrinking struct {
	job      job    // that fails; its plan is that of the best run so far
	class    string // of its failure
	slots    []slot
	stop     context.Context // ends the search
	best     result
	failing  shrink.Failing // the same
	attempts int
	cutShort bool               // by the budget or an interrupt
	progress func(s *shrinking) // called when a smaller plan has been found; may be nil
}

// candidateLimit is the wall time that a candidate may take: shrunk plans run in milliseconds.
const candidateLimit = 30 * time.Second

const cutShortNote = "stopped early, so some steps and settings may be irrelevant; run sqssim shrink on the plan to continue"

// shrinkRun makes a failing run smaller and writes the plan.
func shrinkRun(args []string) error {
	var from source
	flags := flag.NewFlagSet("shrink", flag.ExitOnError)
	from.flagsFor(flags)
	budget := flags.Duration("budget", time.Minute, "time limit; when it expires, or on an interrupt, the smallest plan so far is written")
	workers := flags.Int("workers", runtime.NumCPU(), "number of parallel runs")
	out := flags.String("out", "", "write the plan to this `file` (default out/seed-N.min.plan)")
	if err := from.parse(flags, args); err != nil {
		return err
	}
	j, err := from.job()
	if err != nil {
		return err
	}
	began := time.Now()
	s, err := shrinkWithProgress(j, *workers, *budget)
	if err != nil {
		return err
	}
	if *out == "" {
		*out = filepath.Join("out", fmt.Sprintf("seed-%d.min.plan", s.best.Seed))
	}
	if err := writeFile(*out, []byte(s.best.Plan)); err != nil {
		return err
	}
	fmt.Printf("shrunk to %s in %d runs and %.0f s, written: %s\n", s.size(), s.attempts, time.Since(began).Seconds(), *out)
	if s.cutShort {
		fmt.Println("shrinking", cutShortNote)
	}
	fmt.Printf("FAIL %v\n%s", s.best.Violation, indented([]string{from.withMutant(planCommand(*out, j.Pebble))}))
	return nil
}

// shrinkWithProgress runs shrinkJob with this binary, until the budget ends or the user interrupts it.
func shrinkWithProgress(j job, workers int, budget time.Duration) (*shrinking, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	line := newProgress(os.Stderr)
	defer line.end()
	began := time.Now()
	return shrinkJob(ctx, program, j, workers, budget, func(s *shrinking) {
		line.show("%s left after %d runs and %.0f s", s.size(), s.attempts, time.Since(began).Seconds())
	})
}

// shrinkJob shrinks the plan of a failing job until nothing more can be left out, the budget is used up, or the context
// ends. The runs happen in processes of a program, several at a time.
func shrinkJob(
	ctx context.Context, program string, j job, workers int, budget time.Duration, progress func(*shrinking),
) (*shrinking, error) {
	stop, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	s := &shrinking{job: j, stop: stop, progress: progress, slots: make([]slot, max(1, workers))}
	for i := range s.slots {
		s.slots[i].program = program
		defer s.slots[i].stop()
	}
	s.job.WantPlan = true
	first := s.slots[0].do(s.job)
	switch {
	case first.err != nil:
		return nil, fmt.Errorf("cannot shrink a run that hangs or crashes: %w", first.err)
	case first.result.BadPlan != "":
		return nil, errors.New(first.result.BadPlan)
	case first.result.Violation == nil:
		return nil, errors.New("the run passes: nothing to shrink")
	}
	s.class = sim.FailureClass(first.result.Violation)
	if err := s.accept(first.result); err != nil {
		return nil, err
	}
	s.job.Limit = candidateLimit
	shrink.Minimize(s.failing, s.attempt)
	s.cutShort = stop.Err() != nil
	return s, nil
}

// accept takes a run for the best so far.
func (s *shrinking) accept(r result) (err error) {
	s.best = r
	s.failing.Operations = r.Violation.Operations
	s.failing.Plan, err = sim.ParsePlan(r.Plan)
	if s.progress != nil {
		s.progress(s)
	}
	return err
}

// attempt implements shrink.Attempt. It runs candidates in order, one in each slot, until one fails as it should and all before it
// are done.
func (s *shrinking) attempt(candidates int, candidate func(i int) sim.Plan) (int, shrink.Failing) {
	var mutex sync.Mutex
	var all sync.WaitGroup
	next, first := 0, candidates
	var found result
	for l := range s.slots {
		all.Go(func() {
			for {
				mutex.Lock()
				i := next
				next++
				mutex.Unlock()
				if i >= candidates || s.stop.Err() != nil {
					return
				}
				j := s.job
				plan := candidate(i)
				j.Plan = plan.Text("")
				o := s.slots[l].do(j)
				mutex.Lock()
				s.attempts++
				if o.err == nil && s.isSame(o.result.Violation) && i < first {
					first, found = i, o.result
					next = candidates // those behind it need not be run
				}
				mutex.Unlock()
			}
		})
	}
	all.Wait()
	if first == candidates {
		return -1, shrink.Failing{}
	}
	if err := s.accept(found); err != nil {
		panic(fmt.Sprintf("unreachable: cannot parse the plan of a run: %v", err))
	}
	return first, s.failing
}

// isSame says whether a run fails as the first one did.
func (s *shrinking) isSame(v *model.Violation) bool {
	return v != nil && sim.FailureClass(v) == s.class
}

// size says how much is left.
func (s *shrinking) size() string {
	steps, faults := s.failing.Plan.Size()
	return fmt.Sprintf("%d operations and %d faults", steps, faults)
}

// Package sweep implements "sqssim sweep": it runs many seeds, and sums up their failures, coverage and availability. With --base it
// is a merge gate. "sqssim findings" records the failures in its summary.
package sweep

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"sqsd/cmd/internal/findings"
	"sqsd/cmd/sqssim/internal/mutate"
	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/sim/world"
)

// sweeping is a sweep, which runs many seeds and reruns a sample of them.
type sweeping struct {
	start           uint64
	count           uint64        // the number of seeds; 0 for no limit
	lasts           time.Duration // the time limit; 0 for none
	profiles        []world.Profile
	pebble          bool
	rerunEvery      uint64
	limit           time.Duration // wall time of a run
	maxKinds        int           // the sweep stops after this many kinds of failure; 0 for no limit
	maxInconclusive float64       // percentage of the seeds that may have a search without a verdict
	workers         int
	program         string // the worker binary
	now             func() time.Time
	mutant          string
	gate            *gate         // nil without --base
	findings        findings.List // from --findings

	requireProbes, showProbes          bool
	summaryFile, hashesFile, reportDir string

	began    time.Time
	over     context.Context // ends the sweep early
	end      context.CancelFunc
	total    tally
	progress runner.Progress

	interrupted bool
}

// Run runs many seeds, and reruns a sample of them.
func Run(args []string) (ok bool, err error) {
	s, err := parse(args)
	if err != nil {
		return false, err
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if s.gate != nil {
		b, err := openBase(s.gate.Base, s.workers)
		if err != nil {
			return false, err
		}
		defer b.close()
		s.gate.Base = b.commit
		s.gate.runOnBase = func(jobs []runner.Job) ([]runner.Outcome, error) { return b.run(ctx, jobs) }
	}

	if s.mutant != "" && s.mutant != filepath.Base(os.Args[0]) {
		return false, mutate.Delegate(s.mutant, append([]string{"sweep"}, args...))
	}
	if s.program, err = runner.Self(); err != nil {
		return false, err
	}

	s.progress = runner.NewProgress(os.Stderr)
	var writing error
	s.run(ctx, func() {
		if s.summaryFile != "" {
			writing = errors.Join(writing, s.summary().write(s.summaryFile))
		}
	})
	s.progress.End()

	ok, err = s.conclude(ctx)
	return ok, errors.Join(writing, err)
}

// passes is the verdict of the sweep.
func (s *sweeping) passes(sum *summary) bool {
	switch {
	case sum.tooManyInconclusive(), s.requireProbes && len(sum.NotReached)+len(sum.OutOfBand) > 0:
		return false
	case s.gate != nil:
		return !s.gate.rejects() && !s.interrupted
	}
	return sum.Failed == sum.Recorded
}

// conclude prints and writes the results.
func (s *sweeping) conclude(ctx context.Context) (ok bool, err error) {
	sum := s.summary()
	verdict := "failed"
	if ok = s.passes(sum); ok {
		verdict = "passed"
	}
	if s.interrupted {
		verdict = "interrupted"
		fmt.Println("interrupted: the results cover only the seeds that finished")
	}

	if s.hashesFile != "" {
		err = s.total.writeHashes(s.hashesFile)
	}
	if s.showProbes {
		sum.printProbes(os.Stdout)
	}
	sum.print(os.Stdout)
	if s.gate != nil {
		fmt.Println("gate:     ", verdict)
	}

	if s.reportDir != "" {
		err = errors.Join(err, s.report(ctx, sum, verdict))
	}
	return ok, err
}

// run executes the jobs until none remain, the time limit or maxKinds is reached, the gate rejects the change, or ctx ends. It calls
// newKind after the first failure of each kind, and at the end.
func (s *sweeping) run(ctx context.Context, newKind func()) {
	s.began = s.now()
	s.total = newTally()
	s.total.mutant = s.mutant
	s.over, s.end = context.WithCancel(ctx)
	defer s.end()

	jobs := make(chan runner.Job)
	go s.plan(jobs)
	for o := range runner.RunJobs(s.program, s.workers, jobs, s.over.Done()) {
		if o.Err != nil && ctx.Err() != nil {
			continue // an interrupt from the terminal ends the workers, too
		}

		kinds := len(s.total.byCause)
		s.addOutcome(o)
		if len(s.total.byCause) > kinds {
			newKind()
		}
		if s.shouldStop() {
			s.end()
		}
	}

	s.interrupted = ctx.Err() != nil
	if s.gate != nil {
		s.gate.sampleTraces(&s.total)
		if err := s.gate.compareSearches(&s.total, s.summary().excessInconclusive()); err != nil {
			fmt.Fprintln(os.Stderr, "cannot compare the inconclusive searches with the base:", err)
		}
	}
	newKind()
}

// shouldStop reports whether the sweep has reached a limit or its verdict.
func (s *sweeping) shouldStop() bool {
	_, kinds := s.total.unrecorded()
	isOutOfTime := s.lasts > 0 && s.now().Sub(s.began) >= s.lasts
	hasEnoughKinds := s.maxKinds > 0 && kinds >= s.maxKinds
	isRejected := s.gate != nil && s.gate.rejects()
	return isOutOfTime || hasEnoughKinds || isRejected
}

// plan sends the jobs: every seed, and for some seeds a second run in another process or on the other store.
func (s *sweeping) plan(jobs chan<- runner.Job) {
	defer close(jobs)
	send := func(j runner.Job) {
		select {
		case jobs <- j:
		case <-s.over.Done():
		}
	}

	for i := uint64(0); (s.count == 0 || i < s.count) && s.over.Err() == nil; i++ {
		j := runner.Job{Seed: s.start + i, Profile: s.profileOf(s.start + i), Pebble: s.pebble, Limit: s.limit}
		send(j)
		if s.rerunEvery == 0 {
			continue
		}
		if i%s.rerunEvery == 0 {
			j.Other = true
			send(j)
		} else if i%s.rerunEvery == s.rerunEvery/2 {
			j.Pebble = !s.pebble
			send(j)
		}
	}
}

// profileOf is the profile of a seed's run. It does not depend on where the sweep starts.
func (s *sweeping) profileOf(seed uint64) world.Profile {
	return s.profiles[seed%uint64(len(s.profiles))]
}

// addOutcome records the outcome of a run.
func (s *sweeping) addOutcome(o runner.Outcome) {
	t := &s.total
	for _, f := range t.add(o, o.Job.Pebble == s.pebble) {
		s.progress.End()
		fmt.Print(f)
		f.recorded = f.isRecordedIn(s.findings)
		if s.gate != nil {
			s.gate.judge(f)
			fmt.Print(runner.Indented([]string{f.onBase.Text}))
		}
	}

	of := "seeds"
	if s.count > 0 {
		of = fmt.Sprintf("of %d seeds", s.count)
	}
	s.progress.Show("%d %s, %d failed, %d rerun, %d on the other store, %.0f seeds/min", t.seeds, of, len(t.failed), t.again,
		t.otherStore, float64(t.seeds)/s.now().Sub(s.began).Minutes())
}

package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"sqsd/sim/shrink"
	"sqsd/sim/world"
)

// Shrinking searches for a small plan that fails in the same way as a given run.
type Shrinking struct {
	Best     Result         // always from a complete run
	Failing  shrink.Failing // the same run as Best
	Attempts int
	CutShort bool // the budget or an interrupt ended the search

	job      Job
	class    string   // the failure's class
	screens  bool     // a screened run exposes the failure
	rejected sync.Map // the digests of candidates
	slots    []slot
	stop     context.Context
	progress func(*Shrinking)
}

// Shrink shrinks the plan of a failing job until nothing more can be removed, the budget is used up, or the context ends. The runs
// happen in processes of a program, several at a time. progress, if not nil, is called after each candidate and each change of Best.
func Shrink(
	ctx context.Context, program string, j Job, workers int, budget time.Duration, progress func(*Shrinking),
) (*Shrinking, error) {
	stop, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	if progress == nil {
		progress = func(*Shrinking) {}
	}

	s := &Shrinking{job: j, stop: stop, progress: progress, slots: make([]slot, max(1, workers))}
	for i := range s.slots {
		s.slots[i].program = program
		defer s.slots[i].stop()
	}

	s.job.WantPlan = true
	began := time.Now()
	first := s.slots[0].do(s.job)
	switch {
	case first.Err != nil && ctx.Err() != nil:
		return nil, errors.New("interrupted during the first run: there is no plan to save yet")
	case first.Err != nil:
		return nil, fmt.Errorf("cannot shrink a run that hangs or crashes: %w", first.Err)
	case first.Result.BadPlan != "":
		return nil, errors.New(first.Result.BadPlan)
	case first.Result.Violation == nil:
		return nil, errors.New("the run passes: nothing to shrink")
	}

	s.class = world.FailureClass(first.Result.Violation)
	s.job.Limit = 30*time.Second + 10*time.Since(began) // only a hang may reach it, also on a busy machine
	if err := s.accept(first.Result); err != nil {
		return nil, err
	}

	_, s.screens = s.run(&s.slots[0], s.Best.Plan, s.screen(&s.Failing.Plan))
	shrink.Minimize(s.Failing, s.attempt)
	s.CutShort = stop.Err() != nil
	return s, nil
}

// accept makes r the best result so far.
func (s *Shrinking) accept(r Result) error {
	plan, err := world.ParsePlan(r.Plan)
	if err == nil {
		s.Best = r
		s.Failing = shrink.Failing{Plan: plan, Operations: r.Violation.Operations, At: r.FailedAt}
		s.progress(s)
	}
	return err
}

// screen abandons a candidate soon after the time at which the best plan fails. The phases after the chaos vary in length.
func (s *Shrinking) screen(candidate *world.Plan) world.Screen {
	afterChaos := max(0, s.Failing.At-s.Failing.Plan.Chaos)
	until := min(s.Failing.At, candidate.Chaos) + afterChaos*3/2 + 3*time.Second
	return world.Screen{Class: s.class, Checker: s.Best.Violation.Check, Until: until}
}

// run runs a plan, and reports whether it fails as the first one did.
func (s *Shrinking) run(l *slot, plan string, screen world.Screen) (r Result, fails bool) {
	if s.stop.Err() != nil {
		return r, false
	}
	j := s.job
	j.Plan = plan
	j.Screen = screen
	o := l.do(j)
	return o.Result, o.Err == nil && o.Result.Violation != nil && world.FailureClass(o.Result.Violation) == s.class
}

// test screens a candidate, and confirms its failure with a complete run of the steps that the first run performed.
func (s *Shrinking) test(l *slot, candidate world.Plan) (r Result, fails bool) {
	text := candidate.Text("")
	screen := world.Screen{}
	if s.screens {
		screen = s.screen(&candidate)
	}

	// The digest covers all inputs, so the result does not depend on which speculative runs have happened.
	digest := xxhash.Sum64String(fmt.Sprint(text, screen))
	if _, known := s.rejected.Load(digest); known {
		return r, false
	}

	r, fails = s.run(l, text, screen)
	if fails {
		r, fails = s.run(l, r.Plan, world.Screen{})
	}
	if !fails {
		s.rejected.Store(digest, true)
	}
	return r, fails
}

// attempt implements shrink.Attempt. It tests candidates in order, one in each slot, until one fails as it should and all before it
// are done.
func (s *Shrinking) attempt(candidates int, candidate func(i int) world.Plan) (int, shrink.Failing) {
	var mutex sync.Mutex
	var all sync.WaitGroup
	next := 0
	first := candidates
	var found Result

	for l := range s.slots {
		all.Go(func() {
			mutex.Lock()
			defer mutex.Unlock()
			for next < first && s.stop.Err() == nil {
				i := next
				next++
				mutex.Unlock()
				r, fails := s.test(&s.slots[l], candidate(i))
				mutex.Lock()

				if fails && i < first {
					first = i
					found = r
				}
				s.Attempts++
				s.progress(s)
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
	return first, s.Failing
}

// Beats reports whether s has a smaller plan than another search of the same seed and failure: fewer steps, or else fewer settings.
func (s *Shrinking) Beats(other *Shrinking) bool {
	size := func(p *world.Plan) []int {
		steps, faults := p.Size()
		return []int{steps + faults, strings.Count(p.ShortText(""), "\n")}
	}
	return s.class == other.class && s.Best.Seed == other.Best.Seed && slices.Compare(size(&s.Failing.Plan), size(&other.Failing.Plan)) < 0
}

// Size describes the size of the best plan.
func (s *Shrinking) Size() string {
	steps, faults := s.Failing.Plan.Size()
	return fmt.Sprintf("%d operations and %d faults", steps, faults)
}

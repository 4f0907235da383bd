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
	Best     Result
	Failing  shrink.Failing // the same run as Best
	Attempts int
	CutShort bool // the budget or an interrupt ended the search

	job      Job
	class    string   // the failure's class
	rejected sync.Map // the digests of candidates
	slots    []slot
	stop     context.Context
	progress func(*Shrinking)
}

// Shrink shrinks the plan of a failing job until nothing more can be removed, the budget is used up, or the context ends. The budget
// begins after the first run, which is the longest. The runs happen in processes of a program, several at a time. progress, if not nil, is
// called after each candidate and each change of Best.
func Shrink(
	ctx context.Context, program string, j Job, workers int, budget time.Duration, progress func(*Shrinking),
) (*Shrinking, error) {
	if progress == nil {
		progress = func(*Shrinking) {}
	}

	s := &Shrinking{job: j, progress: progress, slots: make([]slot, max(1, workers))}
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

	stop, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	s.stop = stop
	shrink.Minimize(stop, s.Failing, s.attempt)
	s.CutShort = stop.Err() != nil
	return s, nil
}

// accept makes r the best result so far.
func (s *Shrinking) accept(r Result) error {
	plan, err := world.ParsePlan(r.Plan)
	if err == nil {
		s.Best = r
		s.Failing = shrink.Failing{Plan: plan, Operations: r.Violation.Operations, At: r.FailedAt, End: r.Virtual}
		s.progress(s)
	}
	return err
}

// test runs a candidate, and reports whether it fails as the first run did.
func (s *Shrinking) test(l *slot, candidate world.Plan) (r Result, fails bool) {
	j := s.job
	j.Plan = candidate.Text("")
	digest := xxhash.Sum64String(j.Plan)
	if _, known := s.rejected.Load(digest); known {
		return r, false
	}

	o := l.do(j)
	fails = o.Err == nil && o.Result.Violation != nil && world.FailureClass(o.Result.Violation) == s.class
	if !fails {
		s.rejected.Store(digest, true)
	}
	return o.Result, fails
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
	if name := s.Failing.Plan.Scenario; name != "" {
		return "scenario " + name
	}
	steps, faults := s.Failing.Plan.Size()
	return fmt.Sprintf("%d operations and %d faults", steps, faults)
}

package runner

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"sqsd/model"
	"sqsd/sim"
	"sqsd/sim/shrink"
)

// Shrinking looks for a small plan whose run fails as a given one does.
type Shrinking struct {
	job      Job    // that fails; its plan is that of the best run so far
	class    string // of its failure
	slots    []slot
	stop     context.Context // ends the search
	Best     Result
	Failing  shrink.Failing // the same
	Attempts int
	CutShort bool               // by the budget or an interrupt
	progress func(s *Shrinking) // called when a smaller plan has been found; may be nil
}

// candidateLimit is the wall time that a candidate may take: shrunk plans run in milliseconds.
const candidateLimit = 30 * time.Second

// Shrink shrinks the plan of a failing job until nothing more can be left out, the budget is used up, or the context
// ends. The runs happen in processes of a program, several at a time.
func Shrink(
	ctx context.Context, program string, j Job, workers int, budget time.Duration, progress func(*Shrinking),
) (*Shrinking, error) {
	stop, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	s := &Shrinking{job: j, stop: stop, progress: progress, slots: make([]slot, max(1, workers))}
	for i := range s.slots {
		s.slots[i].program = program
		defer s.slots[i].stop()
	}
	s.job.WantPlan = true
	first := s.slots[0].do(s.job)
	switch {
	case first.Err != nil:
		return nil, fmt.Errorf("cannot shrink a run that hangs or crashes: %w", first.Err)
	case first.Result.BadPlan != "":
		return nil, errors.New(first.Result.BadPlan)
	case first.Result.Violation == nil:
		return nil, errors.New("the run passes: nothing to shrink")
	}
	s.class = sim.FailureClass(first.Result.Violation)
	if err := s.accept(first.Result); err != nil {
		return nil, err
	}
	s.job.Limit = candidateLimit
	shrink.Minimize(s.Failing, s.attempt)
	s.CutShort = stop.Err() != nil
	return s, nil
}

// accept takes a run for the best so far.
func (s *Shrinking) accept(r Result) (err error) {
	s.Best = r
	s.Failing.Operations = r.Violation.Operations
	s.Failing.Plan, err = sim.ParsePlan(r.Plan)
	if s.progress != nil {
		s.progress(s)
	}
	return err
}

// attempt implements shrink.Attempt. It runs candidates in order, one in each slot, until one fails as it should and all before it
// are done.
func (s *Shrinking) attempt(candidates int, candidate func(i int) sim.Plan) (int, shrink.Failing) {
	var mutex sync.Mutex
	var all sync.WaitGroup
	next, first := 0, candidates
	var found Result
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
				s.Attempts++
				if o.Err == nil && s.isSame(o.Result.Violation) && i < first {
					first, found = i, o.Result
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
	return first, s.Failing
}

// isSame says whether a run fails as the first one did.
func (s *Shrinking) isSame(v *model.Violation) bool {
	return v != nil && sim.FailureClass(v) == s.class
}

// Size says how much is left.
func (s *Shrinking) Size() string {
	steps, faults := s.Failing.Plan.Size()
	return fmt.Sprintf("%d operations and %d faults", steps, faults)
}

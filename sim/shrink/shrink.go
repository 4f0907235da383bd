// Package shrink minimizes a failing plan: it searches for a smaller plan whose run fails the same check.
//
// [Minimize] works in rounds, each from coarse to fine. A round cuts the plan at the violation, removes whole workloads, queues, fault
// kinds, clients and actions, then ever smaller chunks of faults and steps (delta debugging), and resets settings. Many failures depend on
// timing, so a round without progress doubles the effort: the next one tries more variations of each candidate, and smaller chunks.
//
// Most of a run usually follows its violation. The candidates therefore stop soon after that time, unless the failure needs the rest.
//
// The package only generates candidates. The caller's [Attempt] runs them, which lets sqssim use several worker processes.
package shrink

import (
	"context"
	"slices"
	"time"

	"sqsd/sim/world"
)

// Failing is a plan whose run violates a guarantee.
type Failing struct {
	// Plan is the plan from the run's report.
	Plan world.Plan
	// Operations are those that expose the violation, if known.
	Operations []int
	// At is the time of the violation, or 0 if it is unknown.
	At time.Duration
	// End is the length of the run.
	End time.Duration
}

// Attempt runs candidates until it finds the first one that fails in the same way, and returns its index, or -1. The result must not depend
// on the number of parallel runs. Candidates recur, so it should cache rejections.
type Attempt func(candidates int, candidate func(i int) world.Plan) (first int, failing Failing)

const (
	smallPlan       = 50 // steps and faults; the runs of such a plan are cheap enough to try each one
	chunksPerEffort = 8
	maxEffort       = 32
	maxSmallEffort  = 4
	stalledPercent  = 80 // a round that leaves this much of the plan has made no progress
)

type shrinker struct {
	Failing // the smallest so far
	ctx     context.Context
	attempt Attempt
	effort  int
}

// Minimize returns the smallest plan that it finds before the context ends. The given one must fail.
func Minimize(ctx context.Context, failing Failing, attempt Attempt) world.Plan {
	s := &shrinker{Failing: failing, ctx: ctx, attempt: attempt, effort: 1}
	for s.effort <= maxSmallEffort || (!s.isSmall() && s.effort <= maxEffort) {
		before := s.size()
		s.round()
		if s.size()*100 >= before*stalledPercent {
			s.effort *= 2
		} else {
			s.effort = min(s.effort, maxSmallEffort)
		}
	}

	s.effort = 1
	if s.isSmall() {
		s.simplifySteps()
		s.round()
		s.roundTimes()
	}
	s.complete()
	return s.Plan
}

func (s *shrinker) round() {
	s.cut()
	s.remove(byWorkload)
	s.configure(world.OptionalFeatures)

	if !s.isSmall() {
		s.remove(byResource)
		s.focus()
		s.remove(byFaultKind)
		s.remove(s.sparing(byClient))
		s.remove(s.sparing(byAction))
	}

	s.remove(byFault)
	s.remove(s.sparing(byStep))
	s.closeGaps()
	s.configure(world.Simplifications)
}

func (s *shrinker) size() int {
	steps, faults := s.Plan.Size()
	return steps + faults
}

func (s *shrinker) isSmall() bool { return s.size() <= smallPlan }

// try accepts the first candidate that fails in one of some variations. It returns the index of the candidate, or -1.
func (s *shrinker) try(variations, candidates int, candidate func(i int) world.Plan) int {
	i, failing := s.attempt(candidates*variations, func(i int) world.Plan {
		p := candidate(i / variations)
		if p.StopAt > 0 {
			p.StopAt = s.deadline(p.Chaos)
		}
		if v := uint64(i % variations); v%2 == 1 {
			p.Timing += v
		} else {
			p.Variation += v
		}
		return p
	})

	if i < 0 {
		return -1
	}
	s.Failing = failing
	return i / variations
}

// reduce makes as many changes as the failure allows: all at once, and then in ever smaller chunks. list returns the changes that
// remain, and apply returns the plan with some of them. A change must keep its meaning when others are accepted.
func reduce[T any](s *shrinker, list func() []T, apply func([]T) world.Plan) {
	if s.ctx.Err() != nil { // in a large plan, even listing the changes is expensive
		return
	}

	changes := list()
	for size := len(changes); size > 0 && s.ctx.Err() == nil; size = min((size+1)/2, size-1, len(changes)) {
		chunks := slices.Collect(slices.Chunk(changes, size))
		variations := s.effort
		if !s.isSmall() {
			variations = min(variations, chunksPerEffort*s.effort/len(chunks))
		}
		if variations == 0 {
			return
		}

		for len(chunks) > 0 {
			i := s.try(variations, len(chunks), func(i int) world.Plan { return apply(chunks[i]) })
			if i < 0 {
				break
			}
			chunks = chunks[i+1:]
		}

		changes = list()
	}
}

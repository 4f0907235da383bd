package mutate

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"sqsd/cmd/sqssim/internal/runner"
)

// lookahead is the number of attempts per worker that may be scheduled but not yet evaluated.
const lookahead = 8

// attempt is one run of a search.
type attempt struct {
	search  *search
	job     runner.Job
	compare bool // run only the baseline, to compare it with an earlier attempt
	cpu     time.Duration
	ctx     context.Context // ends if the search no longer needs the attempt
	cancel  context.CancelFunc

	ended   chan struct{} // closed once the following fields are valid
	outcome runner.Outcome
	err     error
}

// searchAll runs the searches. They take turns, so a survivor delays no other mutant.
//
// Attempts pass through a sliding window: they are evaluated in the order of scheduling, and each evaluation admits another. Workers
// therefore run ahead of a slow attempt, but the choice of seeds does not depend on which worker is faster.
func (c *campaign) searchAll(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	size := lookahead * c.workers
	breadth := len(c.selected)
	if c.automatic() { // Catches finish first, so an interrupted sample is fair only if few searches are open.
		breadth = 2 * c.workers
	}

	queue := make(chan *attempt, size)
	var workers sync.WaitGroup
	defer func() { cancel(); close(queue); workers.Wait() }()
	for range c.workers {
		workers.Go(func() { c.work(ctx, queue) })
	}

	var open []*search
	var window []*attempt
	for waiting := c.selected; len(waiting)+len(open) > 0; {
		for ; len(waiting) > 0 && len(open) < breadth; waiting = waiting[1:] {
			open = append(open, c.newSearch(waiting[0]))
		}

		// Fill the window round-robin, until it is full or no open search has an attempt to run.
		for skipped := 0; len(window) < size && skipped < len(open); open = append(open[1:], open[0]) {
			if t := c.nextAttempt(ctx, open[0]); t != nil {
				window = append(window, t)
				skipped = 0
				queue <- t
			} else {
				skipped++
			}
		}

		if len(window) > 0 {
			if err := c.judge(ctx, window[0]); err != nil {
				return err
			}
			window = slices.DeleteFunc(window[1:], (*attempt).cancelIfNeedless)
		}

		for _, s := range open {
			if s.done {
				if err := c.finish(ctx, s); err != nil {
					return err
				}
			}
		}
		open = slices.DeleteFunc(open, func(s *search) bool { return s.done })
		c.showProgress(open)
	}
	return nil
}

func (t *attempt) cancelIfNeedless() bool {
	if t.search.done {
		t.cancel()
	}
	return t.search.done
}

// work runs attempts, and the baselines that their evaluation will need.
func (c *campaign) work(ctx context.Context, queue <-chan *attempt) {
	for t := range queue {
		t.err = t.ctx.Err()
		if t.err == nil && !t.compare {
			t.outcome, t.err = c.execute(t.ctx, c.binary(t.search.ID), t.job, t.cpu)
		}
		if t.err == nil && t.needsBaseline() {
			_, t.err = c.baseline(ctx, t.job)
		}
		t.cancel()
		close(t.ended)
	}
}

// needsBaseline is true for a failure, which says nothing about the mutant unless the seed passes without it.
func (t *attempt) needsBaseline() bool { return t.compare || failureOf(t.outcome) != nil }

// each runs n independent tasks on the workers and shows their progress. It stops at the first error.
func (c *campaign) each(ctx context.Context, what string, n int, task func(i int) error) error {
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(c.workers)
	for i := 0; i < n && running.Err() == nil; i++ {
		group.Go(func() error { return task(i) })
		c.mu.Lock()
		c.progress.Show("%s: %d of %d", what, i+1, n)
		c.mu.Unlock()
	}
	return cmp.Or(group.Wait(), context.Cause(ctx))
}

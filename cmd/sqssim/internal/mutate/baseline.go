package mutate

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/sim/world"
)

// hopelessSeeds is the number of failing baselines that ends a campaign if none has passed.
const hopelessSeeds = 10

// cpuLimit is generous because a harmless mutant can turn a seed into a different and longer run.
func cpuLimit(baseline time.Duration) time.Duration { return 5*time.Second + 8*baseline }

func jobFor(seed uint64, profiles []world.Profile) runner.Job {
	return runner.Job{Seed: seed, Profile: profiles[seed%uint64(len(profiles))]}
}

// baseline runs a job without a mutant, once for all mutants.
func (c *campaign) baseline(ctx context.Context, j runner.Job) (runner.Outcome, error) {
	run, _ := c.baselines.LoadOrStore(j, sync.OnceValues(func() (runner.Outcome, error) {
		return c.execute(ctx, c.binary(unmutatedName), j, runner.RunLimit)
	}))
	return run.(func() (runner.Outcome, error))()
}

// learnBaseline adds a job's baseline to the index, and excludes the seed if the baseline fails.
func (c *campaign) learnBaseline(ctx context.Context, j runner.Job, command string) error {
	o, err := c.baseline(ctx, j)

	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.known.at(j)
	if err != nil || f.exact {
		return err
	}

	f.Outcome = o
	f.exact = true
	if !f.broken() {
		c.passing++
		return nil
	}

	c.leaveOut(command + ": " + failureOf(o).Headline)
	if c.passing == 0 && uint64(len(c.leftOut)) >= min(c.seeds, hopelessSeeds) {
		err = errors.New("every seed fails without a mutant")
	}
	return cmp.Or(c.writeSummary(), err)
}

func (c *campaign) sweepBaselines(ctx context.Context) error {
	return c.each(ctx, "baseline seeds", int(c.seeds), func(i int) error {
		j := jobFor(uint64(i+1), c.profiles)
		return c.learnBaseline(ctx, j, runner.CommandLine("replay", j))
	})
}

// leaveOut reports a seed or test that fails without a mutant.
func (c *campaign) leaveOut(failure string) {
	c.printf("FAIL without a mutant, left out: %s\n", failure)
	c.leftOut = append(c.leftOut, failure)
}

package mutate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"sqsd/cmd/sqssim/internal/runner"
	"sqsd/model"
	"sqsd/sim/mutants"
	"sqsd/sim/world"
)

// A search continues after a failure with an unexpected headline, up to these limits.
const (
	maxUnexpected       = 10
	runsAfterUnexpected = 200
)

// search looks for a seed that catches one mutant. Its exported fields are part of the JSON summary.
type search struct {
	mutant
	ReachingSeeds int         `json:"reachingSeeds"`
	Runs          uint64      `json:"runs"`
	ChangedTraces int         `json:"changedTraces"`
	Catch         *failure    `json:"catch,omitempty"`
	Unexpected    []*failure  `json:"unexpected,omitempty"`
	UnitTests     *unitResult `json:"unitTests,omitempty"` // nil if they were not tried

	profiles      []world.Profile
	hint          uint64 // the seed to try first, or 0
	tried         map[uint64]bool
	triedProfiles map[world.Profile]int
	triedProbes   map[string]int

	maxRuns    uint64
	pending    int               // attempts that are not evaluated yet
	reached    uint64            // runs that executed the mutated code
	uncompared map[uint64]uint64 // their trace hashes by seed, until the baseline is known
	toCompare  []uint64          // the uncompared seeds whose baseline is not scheduled yet
	done       bool

	cpu        time.Duration
	shrunkSize int // operations and faults
}

// failure describes a failed run.
type failure struct {
	Seed      uint64        `json:"seed"`
	Profile   world.Profile `json:"profile"`
	Guarantee string        `json:"guarantee"` // "crash" or "limit" if the run did not finish
	Headline  string        `json:"headline"`

	job   runner.Job
	check model.Checker // empty if the run did not finish
}

// failureOf returns nil if a run has passed.
func failureOf(o runner.Outcome) *failure {
	f := &failure{Seed: o.Job.Seed, Profile: o.Job.Profile, Guarantee: "crash", job: o.Job}
	switch v := o.Result.Violation; {
	case v != nil:
		f.Guarantee = string(v.Guarantee)
		f.check = v.Check
		o.Err = v
	case errors.Is(o.Err, runner.ErrOverLimit):
		f.Guarantee = "limit"
	case o.Err == nil:
		return nil
	}
	f.Headline = fmt.Sprintf("%.400s", o.Err)
	return f
}

// job returns the run of a seed. Seed 0 stands for the mutant's plan.
func (s *search) job(seed uint64) runner.Job {
	if seed == 0 {
		return runner.Job{Plan: s.plan}
	}
	return jobFor(seed, s.profiles)
}

// replayCommand returns the command that replays one of the search's jobs without the mutant.
func (s *search) replayCommand(j runner.Job) string {
	if j.Plan != "" {
		return runner.PlanCommand(mutants.PlanFile(s.ID), false)
	}
	return runner.CommandLine("replay", j)
}

func (c *campaign) newSearch(m mutant) *search {
	s := &search{
		mutant: m, profiles: c.profiles, maxRuns: cmp.Or(c.runs, c.seeds), uncompared: map[uint64]uint64{},
		tried: map[uint64]bool{}, triedProfiles: map[world.Profile]int{}, triedProbes: map[string]int{},
	}
	if s.profiles == nil {
		s.profiles = []world.Profile{m.profile}
		s.hint = m.recorded
	} else {
		s.plan = "" // --profiles asks what the seeds catch
	}
	if s.plan != "" { // A catch by a seed would hide that the plan has gone stale.
		s.maxRuns = 1
	}
	return s
}

// seemsEquivalent reports whether enough runs have reached a mutant, and none is known to have changed its trace.
func (c *campaign) seemsEquivalent(s *search) bool {
	return c.equivalentAfter > 0 && s.ChangedTraces == 0 && s.reached >= c.equivalentAfter+recordedSeedFactor*s.recorded
}

// nextAttempt returns nil if a search has nothing to run. That ends the search, unless it has pending attempts.
func (c *campaign) nextAttempt(ctx context.Context, s *search) *attempt {
	t := &attempt{search: s, compare: c.seemsEquivalent(s), cpu: runner.RunLimit, ended: make(chan struct{})}
	ok := false
	switch {
	case t.compare && len(s.toCompare) > 0: // only now, so that a mutant that is caught earlier costs no baselines
		t.job = s.job(s.toCompare[0])
		s.toCompare = s.toCompare[1:]
		ok = true
	case !t.compare && uint64(len(s.tried)) < s.maxRuns:
		t.job, ok = c.known.take(s, c.seeds)
	}

	if !ok {
		s.done = s.pending == 0
		return nil
	}

	if f := c.known[t.job]; f.exact && s.headlines == nil { // Other mutants need the time to show their violation.
		t.cpu = cpuLimit(f.CPU)
	}
	s.pending++
	t.ctx, t.cancel = context.WithCancel(ctx)
	return t
}

// judge waits for an attempt and adds it to its search.
func (c *campaign) judge(ctx context.Context, t *attempt) error {
	<-t.ended
	err := cmp.Or(context.Cause(ctx), t.err)
	if err == nil && t.needsBaseline() {
		err = c.learnBaseline(ctx, t.job, t.search.replayCommand(t.job))
	}
	if err != nil {
		return err
	}

	s := t.search
	facts := c.known[t.job]
	s.pending--
	if !t.compare {
		s.addRun(t.outcome, facts)
	}

	if hash, ok := s.uncompared[t.job.Seed]; ok && !facts.exact {
		s.toCompare = append(s.toCompare, t.job.Seed)
	} else if ok {
		delete(s.uncompared, t.job.Seed)
		if hash != facts.Result.Hash {
			s.ChangedTraces++
		}
	}

	s.done = s.Catch != nil || len(s.Unexpected) == maxUnexpected || s.Runs == s.maxRuns || (c.seemsEquivalent(s) && len(s.uncompared) == 0)
	return nil
}

func (s *search) addRun(o runner.Outcome, facts *seedFacts) {
	s.Runs++
	s.cpu += o.CPU
	facts.estimate(o.Result)

	f := failureOf(o)
	if facts.broken() || (f == nil && o.Result.Hits[s.ID] == 0) {
		return
	}

	s.reached++
	if f == nil {
		s.uncompared[o.Job.Seed] = o.Result.Hash
		return
	}

	s.ChangedTraces++
	if s.headlines == nil || slices.Contains(s.headlines, f.Guarantee) {
		s.Catch = f
		facts.caught[s.class]++
		return
	}
	s.Unexpected = append(s.Unexpected, f)
	s.maxRuns = min(s.maxRuns, s.Runs+runsAfterUnexpected)
}

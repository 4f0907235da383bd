package main

import (
	"cmp"
	"fmt"
	"sync"

	"sqsd/sim"
)

// recordedSeedFactor scales the equivalence limit with a mutant's recorded seed.
const recordedSeedFactor = 20

// equivalenceLimit returns how many runs must execute a mutant's code, all with unchanged trace hashes, before the search gives up.
//
// No number of runs proves equivalence, so two rules protect rare mutants. Runs that never reach the mutated code do not count. And
// since code that runs in every seed may matter in few, the limit grows with the number of seeds that it last took to catch the mutant.
func (h *mutationTest) equivalenceLimit(name string) uint64 {
	if h.equivalentAfter == 0 {
		return 0
	}
	return h.equivalentAfter + recordedSeedFactor*h.recorded[name]
}

// search returns a run that fails with the mutant, or nil. It notes in v how the search went.
func (h *mutationTest) search(v *verdict, workers int, useRecorded bool) (*outcome, error) {
	profiles := h.profiles
	if profiles == nil {
		own, err := sim.ParseProfile(cmp.Or(v.mutant.Profile, string(sim.Default)))
		if err != nil {
			return nil, err
		}
		profiles = []sim.Profile{own}
	}
	jobOf := func(seed uint64) job { return job{Seed: seed, Profile: profiles[seed%uint64(len(profiles))]} }
	if seed := h.recorded[v.mutant.Name]; useRecorded && seed > 1 && seed <= h.seeds {
		if o := h.runOne(v.mutant.Name, jobOf(seed)); o.result.Violation != nil {
			v.hinted = true
			return &o, nil
		}
	}
	return h.sweep(v, workers, jobOf)
}

// sweep runs seeds from 1 until one fails or the mutant appears to be equivalent. It returns the failure with the lowest seed, or nil.
func (h *mutationTest) sweep(v *verdict, workers int, jobOf func(seed uint64) job) (first *outcome, err error) {
	jobs, cancel := make(chan job), make(chan struct{})
	stop := sync.OnceFunc(func() { close(cancel) })
	go func() {
		defer close(jobs)
		for seed := uint64(1); seed <= h.seeds; seed++ {
			select {
			case jobs <- jobOf(seed):
			case <-cancel:
				return
			}
		}
	}()
	var reached []outcome
	for o := range h.runJobs(h.binary(v.mutant.Name), workers, jobs, cancel) {
		if o.result.Violation != nil && (first == nil || o.job.Seed < first.job.Seed) {
			first = &o
			stop()
		}
		if first != nil || v.equivalent || err != nil {
			continue // The remaining runs are draining.
		}
		v.runs++
		if !o.result.Mutated && o.err == nil {
			continue
		}
		// Hashes are compared only at the limit, so a mutant that is caught earlier costs no unmutated runs.
		if reached = append(reached, o); uint64(len(reached)) == h.equivalenceLimit(v.mutant.Name) {
			if v.equivalent, err = h.unchanged(reached); v.equivalent || err != nil {
				stop()
			}
		}
	}
	v.reached = len(reached)
	return first, err
}

// unchanged reports whether all the runs finished with the trace hash that they have without a mutant.
func (h *mutationTest) unchanged(runs []outcome) (bool, error) {
	for _, o := range runs {
		if hash, err := h.runUnmutated(o.job); err != nil || o.err != nil || hash != o.result.Hash {
			return false, err
		}
	}
	return true, nil
}

// runUnmutated returns the trace hash of a job without a mutant, or an error if that run fails. Each job runs once for all mutants.
func (h *mutationTest) runUnmutated(j job) (hash uint64, err error) {
	run, _ := h.unmutated.LoadOrStore(j, sync.OnceValue(func() outcome { return h.runOne(unmutatedName, j) }))
	o := run.(func() outcome)()
	if o.result.Violation != nil {
		o.err = o.result.Violation
	}
	if o.err != nil {
		return 0, fmt.Errorf("seed %d of profile %s fails without the mutant: %w", j.Seed, j.Profile, o.err)
	}
	return o.result.Hash, nil
}

// runOne runs a job with the named mutant, and waits for the worker to exit.
func (h *mutationTest) runOne(name string, j job) (only outcome) {
	jobs := make(chan job, 1)
	jobs <- j
	close(jobs)
	for o := range h.runJobs(h.binary(name), 1, jobs, nil) {
		only = o
	}
	return only
}

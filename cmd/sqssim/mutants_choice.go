package main

import (
	"maps"
	"slices"

	"sqsd/sim/mutants"
)

// seedFacts is what the runs so far have shown of one seed and profile.
type seedFacts struct {
	// visits counts the executions of each mutant's edited code. Only an unmutated run makes it exact: a mutant can change the run.
	visits map[string]int64
	exact  bool
	caught []mutants.Mutant
}

// seedChoice chooses the seeds for each mutant. It has an entry for every job that it has handed out.
type seedChoice map[job]*seedFacts

// learn notes which mutants a run has reached.
func (c seedChoice) learn(o outcome, unmutated bool) {
	if f := c[o.job]; unmutated {
		f.visits, f.exact = o.result.Visits, true
	} else if !f.exact {
		maps.Copy(f.visits, o.result.Visits)
	}
}

// next takes the most promising seed up to last that a mutant has not tried. It reports false if none is left that can reach the mutant.
func (c seedChoice) next(s *mutantSearch, last uint64) (best job, ok bool) {
	var most [3]int64
	for seed := uint64(1); seed <= last; seed++ {
		j := job{Seed: seed, Profile: s.profiles[seed%uint64(len(s.profiles))]}
		if p := c[j].promise(s, seed); slices.Compare(p[:], most[:]) > 0 {
			best, most, ok = j, p, true
		}
	}
	if ok {
		s.tried[best.Seed] = true
		if c[best] == nil {
			c[best] = &seedFacts{visits: map[string]int64{}}
		}
	}
	return best, ok
}

// promise ranks a seed for a mutant, in lexical order. Zero excludes the seed. The receiver is nil for a seed that has never run.
func (f *seedFacts) promise(s *mutantSearch, seed uint64) [3]int64 {
	const unlikely, unknown, reaches, recorded = 1, 2, 3, 4
	switch {
	case s.tried[seed], f != nil && f.exact && f.visits[s.mutant.Name] == 0:
		return [3]int64{}
	case seed == s.hint:
		return [3]int64{recorded}
	case f == nil:
		return [3]int64{unknown}
	case f.visits[s.mutant.Name] == 0:
		return [3]int64{unlikely}
	case len(s.tried)%2 == 0: // two orders take turns, because each is poor for some bugs
		return [3]int64{reaches, f.visits[s.mutant.Name]}
	}
	var related int64
	for _, m := range f.caught {
		if m.Class == s.mutant.Class {
			related++
		}
	}
	return [3]int64{reaches, related, int64(len(f.caught))}
}

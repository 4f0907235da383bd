package mutate

import (
	"maps"
	"math"
	"slices"

	"sqsd/cmd/sqssim/internal/runner"
)

// seedFacts is what the runs so far have shown of one seed and profile.
type seedFacts struct {
	// Outcome is the baseline if exact is set. Otherwise its hits, events and probes are estimates from runs with other mutants.
	runner.Outcome
	exact  bool
	caught map[string]int // the number of mutants caught, by class
}

// broken reports whether the seed fails without a mutant.
func (f *seedFacts) broken() bool { return f.Err != nil || f.Result.Violation != nil }

// seedIndex has an entry for every job that has been scheduled.
type seedIndex map[runner.Job]*seedFacts

func (x seedIndex) at(j runner.Job) *seedFacts {
	if x[j] == nil {
		x[j] = &seedFacts{caught: map[string]int{}}
		x[j].Result.Hits = map[string]int{}
	}
	return x[j]
}

// estimate learns from a run with a mutant.
func (f *seedFacts) estimate(r runner.Result) {
	if !f.exact {
		maps.Copy(f.Result.Hits, r.Hits)
		f.Result.Events = r.Events
		f.Result.Probes = r.Probes
	}
}

// take returns the most promising seed up to last that a search has not tried. It reports false if none is left that can reach the mutant.
func (x seedIndex) take(s *search, last uint64) (best runner.Job, ok bool) {
	var most [4]float64
	for seed := range last + 1 {
		j := s.job(seed)
		if rank := s.rank(j, x[j]); slices.Compare(rank[:], most[:]) > 0 {
			best = j
			most = rank
			ok = true
		}
	}

	if ok {
		s.tried[best.Seed] = true
		s.triedProfiles[best.Profile]++
		maps.Copy(s.triedProbes, x.at(best).Result.Probes)
	}
	return best, ok
}

// rank rates a seed, in lexical order. Zero excludes it. f is nil for a seed that was never scheduled.
func (s *search) rank(j runner.Job, f *seedFacts) [4]float64 {
	const unlikely, unknown, reaches, recorded, planned = 1, 2, 3, 4, 5
	switch {
	case s.tried[j.Seed], j == runner.Job{}, f != nil && f.exact && !s.isReachedBy(f):
		return [4]float64{}
	case j.Plan != "":
		return [4]float64{planned}
	case j.Seed == s.hint:
		return [4]float64{recorded}
	case f == nil:
		return [4]float64{unknown}
	case !s.isReachedBy(f):
		return [4]float64{unlikely}
	case len(s.tried)%2 == 0: // two orders take turns, because each is poor for some bugs
		return [4]float64{reaches, s.score(j, f)}
	}
	return [4]float64{reaches, float64(f.caught[s.class]), float64(len(f.caught)), s.score(j, f)}
}

func (s *search) isReachedBy(f *seedFacts) bool { return f.Result.Hits[s.ID] > 0 && !f.broken() }

// score prefers many hits, few events, and profiles and coverage probes that the mutant's earlier runs lacked.
func (s *search) score(j runner.Job, f *seedFacts) float64 {
	const typicalEvents = 125_000 // added to each cost, so that the smallest runs, in which little happens, do not always win
	novelty := 5.0
	for probe := range f.Result.Probes {
		if s.triedProbes[probe] == 0 {
			novelty++
		}
	}
	return math.Sqrt(float64(f.Result.Hits[s.ID])*novelty) / float64((typicalEvents+f.Result.Events)*(3+s.triedProfiles[j.Profile]))
}

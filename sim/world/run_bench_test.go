package world

import "testing"

// BenchmarkNightlyMix runs one seed per iteration, with the profiles of "make sim-nightly". It is the input for CPU profiles.
func BenchmarkNightlyMix(b *testing.B) {
	mix := []Profile{Default, Default, Default, Moves, Moves, Corruption, Placement, Placement, Recovery, Deep, Lite}
	requests, events := 0, 0
	for seed := 1; b.Loop(); seed++ {
		r := Run(NewPlan(uint64(seed), mix[seed%len(mix)]), Options{})
		if r.Violation != nil {
			b.Errorf("seed %d: %v", seed, r.Violation)
		}
		requests, events = requests+r.Operations, events+r.Events
	}
	b.ReportMetric(float64(requests)/b.Elapsed().Minutes(), "requests/min")
	b.ReportMetric(float64(events)/float64(requests), "events/request")
}

package sim

import "testing"

func TestEverySeedOfPlacesHasMovesAndSplits(t *testing.T) {
	for seed := range uint64(200) {
		p := NewPlan(seed, Places)
		if p.cluster.later == 0 || p.cluster.places.replicas == 0 {
			t.Errorf("seed %d has %d later shards, and %d replicas of each", seed, p.cluster.later, p.cluster.places.replicas)
		}
		for _, k := range memberFaults {
			if p.faults.weights[k.number()] == 0 {
				t.Errorf("seed %d lacks the fault %s", seed, k.name)
			}
		}
	}
}

package world

import "testing"

func TestEveryPlacementSeedHasMovesAndSplits(t *testing.T) {
	for seed := range uint64(200) {
		p := NewPlan(seed, Placement)
		if p.cluster.later == 0 || p.cluster.placement.replicas == 0 {
			t.Errorf("seed %d has %d later shards, and %d replicas of each", seed, p.cluster.later, p.cluster.placement.replicas)
		}
		for _, k := range memberFaults {
			if !p.faultFree && p.faults.weights[k.number()] == 0 {
				t.Errorf("seed %d lacks the fault %s", seed, k.name)
			}
		}
	}
}

package world

import (
	"testing"

	"sqsd/sim/internal/engine"
)

func TestTransfersReachTargetsInDifferentStates(t *testing.T) {
	defer engine.SeedRaft(1)()
	for seed := range uint64(scaled(10, 1)) {
		if v := engine.Catch(func() { transferToMixedTargets(nil, engine.NewRandom(seed, "test")) }); v != nil {
			t.Errorf("seed %d: %v", seed, v)
		}
	}
}

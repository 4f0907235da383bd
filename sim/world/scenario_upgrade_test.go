package world

import (
	"testing"

	"sqsd/sim/internal/engine"
)

func TestRollingUpgradeWithHoldKeepsServing(t *testing.T) {
	defer engine.SeedRaft(1)()
	for _, order := range upgradeOrders {
		if v := engine.Catch(func() { upgradeWithHold(nil, engine.NewRandom(1, "test"), order) }); v != nil {
			t.Errorf("order %v: %v", order, v)
		}
	}
}

func TestFirstUpgradeScenariosPass(t *testing.T) {
	defer engine.SeedRaft(1)()
	for seed := range uint64(10) {
		if v := engine.Catch(func() { checkFirstUpgrades(nil, engine.NewRandom(seed, "test")) }); v != nil {
			t.Errorf("seed %d: %v", seed, v)
		}
	}
}

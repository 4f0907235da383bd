package timed

import (
	"slices"
	"testing"

	"sqsd/node/replica"
	"sqsd/sim/internal/engine"
)

func TestScenariosPassAndReachEveryProbe(t *testing.T) {
	defer engine.SeedRaft(0)()
	missing := Probes()
	reach := func(p replica.Probe) {
		missing = slices.DeleteFunc(missing, func(q replica.Probe) bool { return q == p })
	}
	for seed := uint64(1); seed <= 100 && len(missing) > 0; seed++ {
		if v := engine.Catch(Scenario{Seed: seed, Ends: 25, Trace: engine.New(nil).Trace, Probe: reach}.Run); v != nil {
			t.Fatalf("seed %d: %v", seed, v)
		}
	}
	if len(missing) > 0 {
		t.Errorf("not reached: %q", missing)
	}
}

func TestScenarioDependsOnlyOnItsSeed(t *testing.T) {
	hash := func(seed, raftSeed uint64) uint64 {
		defer engine.SeedRaft(raftSeed)()
		trace := engine.New(nil).Trace
		Scenario{Seed: seed, Ends: 10, Trace: trace, Probe: func(replica.Probe) {}}.Run()
		return trace.Sum()
	}
	for seed := range uint64(6) {
		if hash(seed, 1) != hash(seed, 2) {
			t.Errorf("seed %d has two different traces", seed)
		}
	}
}

func TestPoliciesDecideRequestsThroughEveryNode(t *testing.T) {
	defer engine.SeedRaft(0)()
	hits := map[replica.Probe]int{}
	scenario := Scenario{Seed: 1, Trace: engine.New(nil).Trace, Probe: func(p replica.Probe) { hits[p]++ }}
	if v := engine.Catch(func() { scenario.CheckAccess(200) }); v != nil || hits[ProbeAllowed] == 0 || hits[ProbeDenied] == 0 {
		t.Errorf("got the violation %v and the probes %v", v, hits)
	}
}

func TestSlowTenantSharesConsumers(t *testing.T) {
	defer engine.SeedRaft(0)()
	for seed := range uint64(4) {
		if v := engine.Catch(Scenario{Seed: seed, Trace: engine.New(nil).Trace, Probe: func(replica.Probe) {}}.CheckTenants); v != nil {
			t.Errorf("seed %d: %v", seed, v)
		}
	}
}

func TestScenariosWithLongDelaysPass(t *testing.T) {
	defer engine.SeedRaft(0)()
	for seed := range uint64(20) {
		scenario := Scenario{Seed: seed, Ends: 25, LongDelays: true, Trace: engine.New(nil).Trace, Probe: func(replica.Probe) {}}
		if v := engine.Catch(scenario.Run); v != nil {
			t.Errorf("seed %d: %v", seed, v)
		}
	}
}

package timed

import (
	"slices"
	"strings"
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
		if v := (Scenario{Seed: seed, Ends: 25, Trace: engine.New(nil).Trace, Probe: reach}).Run(); v != nil {
			t.Fatalf("seed %d: %v", seed, v)
		}
	}
	if len(missing) > 0 {
		t.Errorf("not reached: %q", missing)
	}
}

func TestScenarioDependsOnlyOnItsSeed(t *testing.T) {
	text := func(seed, raftSeed uint64) string {
		defer engine.SeedRaft(raftSeed)()
		var b strings.Builder
		Scenario{Seed: seed, Ends: 10, Trace: engine.New(&b).Trace, Probe: func(replica.Probe) {}}.Run()
		return b.String()
	}
	for seed := range uint64(6) {
		if text(seed, 1) != text(seed, 2) {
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
		if v := (Scenario{Seed: seed, Trace: engine.New(nil).Trace, Probe: func(replica.Probe) {}}).CheckTenants(); v != nil {
			t.Errorf("seed %d: %v", seed, v)
		}
	}
}

func TestScenariosWithLongDelaysPass(t *testing.T) {
	defer engine.SeedRaft(0)()
	for seed := range uint64(20) {
		if v := (Scenario{Seed: seed, Ends: 25, LongDelays: true, Trace: engine.New(nil).Trace, Probe: func(replica.Probe) {}}).Run(); v != nil {
			t.Errorf("seed %d: %v", seed, v)
		}
	}
}

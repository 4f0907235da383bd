package world

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestSimplificationsKeepClusterWideFault(t *testing.T) {
	for i, simplify := range Simplifications {
		p := quietPlan(1, 3)
		p.cluster.spares, p.Script = 0, &Script{Faults: []FaultEvent{{Kind: faultAllLow, Duration: time.Second}}}
		if simplify(&p); len(p.Script.Faults) != 1 {
			t.Errorf("simplification %d removed the fault", i)
		}
	}
}

func TestSimplificationsLeaveOnlyRequiredSettings(t *testing.T) {
	for seed := range uint64(100) {
		p := NewPlan(seed, Default)
		p.Script = &Script{}
		for _, simplify := range slices.Repeat(Simplifications, 2) {
			simplify(&p)
		}
		for line := range strings.Lines(p.settingsText(shortPlanDefaults)) {
			if !slices.Contains(strings.Fields("seed nodes clients queues fault-free chaos election-ticks"), strings.Fields(line)[0]) {
				t.Fatalf("seed %d: no simplification resets %s", seed, line)
			}
		}
	}
}

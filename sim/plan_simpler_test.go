package sim

import (
	"testing"
	"time"
)

func TestSimplificationsKeepAFaultOfAllNodes(t *testing.T) {
	for i, simplify := range Simplifications {
		p := quietPlan(1, 3)
		p.cluster.spares, p.Script = 0, &Script{Faults: []FaultEvent{{Kind: faultAllLow, Duration: time.Second}}}
		if simplify(&p); len(p.Script.Faults) != 1 {
			t.Errorf("simplification %d removed the fault", i)
		}
	}
}

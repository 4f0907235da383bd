package sim

import (
	"testing"

	"sqsd/node"
)

func TestSeedsUpgradeFromPreviousFormat(t *testing.T) {
	left := scaled(12, 1)
	for seed := uint64(0); seed < 1000 && left > 0; seed++ {
		if p := NewPlan(seed, Default); len(p.cluster.old) > 0 && p.oldFormat() == node.NewestFormat-1 {
			left--
			if v := Run(p, Options{}).Violation; v != nil {
				t.Errorf("seed %d: %v", seed, v)
			}
		}
	}
	if left > 0 {
		t.Errorf("too few seeds start in format %d", node.NewestFormat-1)
	}
}

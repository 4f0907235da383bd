package salvage

import (
	"testing"

	"sqsd/node"
	"sqsd/node/controller"
)

func TestInitialRangeHoldsTheTrueCountThroughoutGrowth(t *testing.T) {
	const initial, target = 3, 7
	for added := range target - initial + 1 {
		for stored := initial; stored <= target; stored++ {
			for _, settled := range []int{0, initial + added} {
				registry := controller.Registry{Shards: target, Settled: settled, AddedShards: make([][]node.NodeID, added)}
				isLatest := stored == initial+added || stored == initial+added-1
				got := initialRange(stored, registry, isLatest)
				wantExact := settled == target || isLatest && (added == 0 || stored == target)
				if got.Min > initial || got.Max < initial || wantExact && got.Min != got.Max {
					t.Errorf("%d stored, %d added, %d settled: %v initial shards, want %d", stored, added, settled, got, initial)
				}
			}
		}
	}
}

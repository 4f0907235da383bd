package queue

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestSizeEstimateIsBounded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		least := rapid.Uint64Range(1, 1000).Draw(t, "least")
		most := least + rapid.SampledFrom([]uint64{0, 1, 100_000}).Draw(t, "spread")
		var all segments
		var stored []uint64
		upgrade := rapid.Uint64Range(0, 300).Draw(t, "upgrade")
		for ordinal := range uint64(rapid.IntRange(0, 300).Draw(t, "steps")) {
			if len(stored) > 0 && rapid.IntRange(0, 2).Draw(t, "removes") == 0 {
				i := rapid.IntRange(0, len(stored)-1).Draw(t, "which")
				all.remove(stored[i])
				stored = slices.Delete(stored, i, i+1)
			} else {
				all.add(ordinal, rapid.Uint64Range(least, most).Draw(t, "size"), ordinal >= upgrade)
				stored = append(stored, ordinal)
			}
			if n, bytes := all.total(); n != uint64(len(stored)) || bytes < n*least || bytes > n*most || len(all) > maxSegments {
				t.Fatalf("%d messages of %d to %d bytes are tracked as %+v", len(stored), least, most, all)
			}
		}
	})
}

func TestSizeIgnoresDeletedLargeMessages(t *testing.T) {
	const backlog, small, large = 100_000, 10, 1 << 20
	var all segments
	for ordinal := range uint64(backlog) {
		all.add(ordinal, small, true)
	}
	for ordinal := uint64(backlog); ordinal < 3*backlog; ordinal++ {
		all.add(ordinal, large, true)
		all.remove(ordinal)
	}
	if _, bytes := all.total(); bytes > 2*backlog*small {
		t.Errorf("%d bytes are tracked as %d", backlog*small, bytes)
	}
}

package gaps

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestDeletionsInAnyOrderMergeIntoOneGap(t *testing.T) {
	var all List
	for _, ordinal := range rand.New(rand.NewPCG(1, 2)).Perm(100 * BlockSize) {
		all.Add(uint64(ordinal), 0)
	}
	if want := (List{{run{0, 100 * BlockSize}, allAbsent}}); !slices.Equal(all, want) {
		t.Errorf("the gaps are %v, want %v", all, want)
	}
}

func TestFullGapsRegainCapacityWhenTheOldestMessageAdvances(t *testing.T) {
	const end = 2 * maxGaps * BlockSize
	var all List
	for ordinal := uint64(0); ordinal < end; ordinal += BlockSize {
		all.Add(ordinal, 0)
	}
	before := len(all)
	if all.Add(end, end); before != maxGaps || len(all) != 1 {
		t.Errorf("%d and then %d gaps, want %d and 1", before, len(all), maxGaps)
	}
}

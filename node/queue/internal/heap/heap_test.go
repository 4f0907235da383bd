package heap

import (
	"math/rand/v2"
	"slices"
	"testing"
)

type item struct{ value, slot int }

func valuesOf(items []*item) (sorted []int) {
	for _, i := range items {
		sorted = append(sorted, i.value)
	}
	slices.Sort(sorted)
	return sorted
}

func TestHeapAgreesWithASortedList(t *testing.T) {
	h := New(func(a, b *item) bool { return a.value < b.value }, func(i *item) *int { return &i.slot })
	random := rand.New(rand.NewPCG(1, 2))
	var all []*item
	for step := range 1000 {
		switch action, value := random.IntN(4), random.IntN(100); {
		case action < 2 || len(all) < 2:
			all = append(all, &item{value: value})
			h.Push(all[len(all)-1])
		case action == 2:
			i := random.IntN(len(all))
			h.Remove(all[i])
			all = slices.Delete(all, i, i+1)
		default:
			changed := all[random.IntN(len(all))]
			changed.value = value
			h.Fix(changed)
		}

		want := valuesOf(all)
		if got := valuesOf(h.Items()); !slices.Equal(got, want) || h.Min().value != want[0] {
			t.Fatalf("step %d: the heap has %v with the minimum %d, want %v", step, got, h.Min().value, want)
		}

		isSmall := func(i *item) bool { return i.value < 30 }
		small, _ := slices.BinarySearch(want, 30)
		if got := valuesOf(h.Prefix(len(all), isSmall)); !slices.Equal(got, want[:small]) {
			t.Fatalf("step %d: the prefix is %v, want %v", step, got, want[:small])
		}
		if got := len(h.Prefix(3, isSmall)); got != min(3, small) {
			t.Fatalf("step %d: a prefix of at most 3 has %d of %d elements", step, got, small)
		}
	}
}

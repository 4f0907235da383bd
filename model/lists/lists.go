// Package lists has the operations on slices that the checkers and the simulator share, and that package slices lacks.
//
// Functions visit the elements once and in order, so a callback may draw random numbers. A new slice without elements is nil.
package lists

import (
	"cmp"
	"slices"
)

// Filter returns a new slice of the elements that satisfy keep.
func Filter[E any](all []E, keep func(E) bool) (kept []E) {
	for _, e := range all {
		if keep(e) {
			kept = append(kept, e)
		}
	}
	return kept
}

// Map returns a new slice of the results of convert.
func Map[E, R any](all []E, convert func(E) R) []R {
	results := slices.Grow([]R(nil), len(all))
	for _, e := range all {
		results = append(results, convert(e))
	}
	return results
}

// Find returns the first element that satisfies matches, or nil.
func Find[E any](all []*E, matches func(*E) bool) *E {
	if i := slices.IndexFunc(all, matches); i >= 0 {
		return all[i]
	}
	return nil
}

// Count returns the number of elements that satisfy matches.
func Count[E any](all []E, matches func(E) bool) (n int) {
	for _, e := range all {
		if matches(e) {
			n++
		}
	}
	return n
}

// Sum adds up the values of the elements.
func Sum[E any](all []E, value func(E) int) (sum int) {
	for _, e := range all {
		sum += value(e)
	}
	return sum
}

// AppendNew appends each value that is not in the slice yet.
func AppendNew[E comparable](all []E, values ...E) []E {
	for _, v := range values {
		if !slices.Contains(all, v) {
			all = append(all, v)
		}
	}
	return all
}

// Max returns the greatest value of the elements, and at least zero.
func Max[E any, V cmp.Ordered](all []E, value func(E) V) (most V) {
	for _, e := range all {
		most = max(most, value(e))
	}
	return most
}

// GroupBy partitions the elements by their keys. The groups are in the order of their first elements.
func GroupBy[E any, K comparable](all []E, key func(E) K) (groups [][]E) {
	places := map[K]int{}
	for _, e := range all {
		k := key(e)
		if _, ok := places[k]; !ok {
			places[k] = len(groups)
			groups = append(groups, nil)
		}
		groups[places[k]] = append(groups[places[k]], e)
	}
	return groups
}

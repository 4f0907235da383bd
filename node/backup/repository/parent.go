package repository

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"

	"sqsd/node/backup/internal/delta"
)

// parent is what a new point may reuse from the previous one.
type parent struct {
	series map[string]*storedSeries
	index  map[checksum]chunk
}

// loadParent reads a point, and leaves out what is in lost or retired packs. The cluster then sends those records again, so compaction
// and the replacement of a lost pack are just a backup.
func (l *Listing) loadParent(p *Point, packBytes int64) (parent, error) {
	from := parent{map[string]*storedSeries{}, map[checksum]chunk{}}
	used := map[string]int64{}
	for _, c := range p.Index {
		from.index[c.Sum] = c
		used[c.Pack] += int64(c.Size)
	}

	if err := p.walk(l.storage, func(s *storedSeries) error {
		from.series[s.Name] = s
		for _, e := range s.Extents {
			// The index lacks the sizes of records, so this is too high if the deleted ones were the larger ones.
			used[e.Chunk.Pack] += int64(uint64(e.Chunk.Size) * e.Live.Len() / max(1, e.Holds.Len()))
		}
		return nil
	}, ignoreLine); err != nil {
		return parent{}, err
	}

	retired := retire(p.Packs, used, packBytes)
	isOut := func(c chunk) bool { return retired[c.Pack] || l.sizes[c.Pack] != p.Packs[c.Pack] }
	maps.DeleteFunc(from.index, func(_ checksum, c chunk) bool { return isOut(c) })
	for _, s := range from.series { // order: each is changed independently
		s.Extents = slices.DeleteFunc(s.Extents, func(e extent) bool { return isOut(e.Chunk) })
	}
	return from, nil
}

const (
	// tierBits sets the tiers of small packs. Once a tier has 1<<tierBits packs, they merge into one of the next tier, so the number of small
	// packs and of rewrites of a record are both logarithmic.
	tierBits = 3
	// compactionShare spreads the rewriting of sparse packs over up to this many backups.
	compactionShare = 50
)

// retire chooses the packs that the next point stops using: those that are mostly garbage, and small ones that have become many.
func retire(sizes, used map[string]int64, packBytes int64) map[string]bool {
	retired := map[string]bool{}
	tiers := map[int][]string{}
	budget := int64(0)
	names := slices.Sorted(maps.Keys(used))
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(used[a], used[b]) })

	for _, name := range names {
		budget += used[name]
	}
	budget = max(budget/compactionShare, packBytes/8)

	for _, name := range names {
		if 2*used[name] < sizes[name] && budget > 0 {
			retired[name] = true
			budget -= used[name]
		} else if used[name] < packBytes/4 {
			tier := bits.Len64(uint64(used[name])) / tierBits
			tiers[tier] = append(tiers[tier], name)
			if len(tiers[tier]) == 1<<tierBits {
				for _, small := range tiers[tier] {
					retired[small] = true
				}
			}
		}
	}

	return retired
}

func (p parent) base() *delta.Base {
	b := &delta.Base{Format: delta.Format, Series: map[string]delta.Known{}}
	for name, s := range p.series { // order: the result is a map
		var all delta.Builder
		for _, e := range s.Extents {
			for first, end := range e.Live.Runs() {
				all.Add(first, end)
			}
		}
		b.Series[name] = delta.Known{Ordinals: all.Set(), Anchors: s.Anchors}
	}
	return b
}

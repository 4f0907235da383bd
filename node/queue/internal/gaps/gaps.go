// Package gaps remembers which ordinals of a queue have no message. The store keeps a tombstone for each deleted record until a compaction,
// and a scan steps over every one. Without gaps, one stuck message would make a scan from the oldest message pay for all later deletions.
//
// Gaps are neither replicated nor stored, and affect no result. They may be incomplete, as after a restart: the first scan that crosses an
// unknown gap pays for it, and adds it.
package gaps

import (
	"math"
	"slices"
	"sort"
)

// List has the known gaps in one range of ordinals. The zero value knows none. Invariant: the elements are sorted and do not overlap.
type List []gap

// run is a range [first, end) of ordinals.
type run struct{ first, end uint64 }

func (r run) has(ordinal uint64) bool { return r.first <= ordinal && ordinal < r.end }

// gap is either a run of whole blocks without any message, or one block that has lost some.
type gap struct {
	run
	absent uint64 // has a bit for each ordinal of a block
}

const (
	// BlockSize is the number of ordinals in a block. A scan skips only whole blocks.
	BlockSize = 64
	allAbsent = math.MaxUint64
	// maxGaps bounds the gaps of a queue at about 200 KiB. A queue that is consumed in order has a few.
	maxGaps = 8192
)

func blockOf(ordinal uint64) run {
	first := ordinal - ordinal%BlockSize
	return run{first, first + BlockSize}
}

// search returns the index of the first gap that ends after an ordinal, and whether it includes the ordinal.
func (all List) search(ordinal uint64) (i int, found bool) {
	i = sort.Search(len(all), func(i int) bool { return ordinal < all[i].end })
	return i, i < len(all) && all[i].has(ordinal)
}

// Add records that a message was deleted. It may forget the gaps before the oldest message, where no scan starts.
func (all *List) Add(ordinal, oldest uint64) {
	i, found := all.search(ordinal)
	if !found {
		obsolete, _ := all.search(min(oldest, ordinal))
		*all = slices.Delete(*all, 0, obsolete)
		i -= obsolete
		if len(*all) >= maxGaps {
			return
		}
		*all = slices.Insert(*all, i, gap{run: blockOf(ordinal)})
	}

	g := &(*all)[i]
	g.absent |= 1 << (ordinal % BlockSize)
	if g.absent == allAbsent {
		all.addRun(g.run)
	}
}

// AddRun records that [first, end) has no messages. It ignores the partial blocks at either end.
func (all *List) AddRun(first, end uint64) { all.addRun(run{first, end}) }

// addRun merges the whole blocks of a run with the adjacent gaps.
func (all *List) addRun(r run) {
	r.end = blockOf(r.end).first
	if r.first >= r.end { // clients choose ordinals, which could overflow below
		return
	}
	r.first = blockOf(r.first + BlockSize - 1).first
	if r.first == r.end {
		return
	}

	s := *all
	i, _ := s.search(r.first)
	if i > 0 && s[i-1].end == r.first && s[i-1].absent == allAbsent {
		i--
	}
	j := i
	for ; j < len(s); j++ {
		adjoins := s[j].first == r.end && s[j].absent == allAbsent
		if s[j].first >= r.end && !adjoins {
			break
		}
		r = run{min(r.first, s[j].first), max(r.end, s[j].end)}
	}

	if j > i || len(s) < maxGaps {
		*all = slices.Replace(s, i, j, gap{r, allAbsent})
	}
}

// Remove records that an ordinal has a message. A rejected transfer returns under its old ordinal, and so can split a gap.
func (all *List) Remove(ordinal uint64) {
	if i, found := all.search(ordinal); found {
		old := (*all)[i]
		block := blockOf(ordinal)
		(*all)[i] = gap{block, old.absent &^ (1 << (ordinal % BlockSize))}
		all.addRun(run{old.first, block.first})
		all.addRun(run{block.end, old.end})
	}
}

// FirstBetween returns the first run in [from, to) that lies between whole gaps. If there is none, its end does not exceed its start.
func (all List) FirstBetween(from, to uint64) (first, end uint64) {
	for i, _ := all.search(from); i < len(all) && all[i].first < to; i++ {
		switch g := all[i]; {
		case g.absent != allAbsent:
		case g.has(from):
			from = g.end
		default:
			return from, g.first
		}
	}
	return from, to
}

// CloneFrom copies up to limit gaps, starting with the first that ends after an ordinal.
func (all List) CloneFrom(ordinal uint64, limit int) List {
	i, _ := all.search(ordinal)
	return slices.Clone(all[i:min(len(all), i+limit)])
}

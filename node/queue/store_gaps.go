package queue

import (
	"math"
	"slices"
	"sort"

	"sqsd/wire"
)

// gaps remembers which ordinals of a queue have no message. The store keeps a tombstone for each deleted record until a compaction, and a
// scan steps over every one. Without gaps, one stuck message would make a scan from the oldest message pay for all later deletions.
//
// Gaps are neither replicated nor stored, and affect no result. They may be incomplete, as after a restart: the first scan that crosses an
// unknown gap pays for it, and adds it. Invariant: the elements are sorted and do not overlap.
type gaps []gap

// gap is either a run of whole blocks without any message, or one block that has lost some.
type gap struct {
	run
	absent uint64 // has a bit for each ordinal of a block
}

const (
	gapBlock  = 64
	allAbsent = math.MaxUint64
	// maxGaps bounds the gaps of a queue at about 200 KiB. A queue that is consumed in order has a few.
	maxGaps = 8192
)

func blockOf(ordinal uint64) run {
	first := ordinal - ordinal%gapBlock
	return run{first, first + gapBlock}
}

// search returns the index of the first gap that ends after an ordinal, and whether it includes the ordinal.
func (all gaps) search(ordinal uint64) (i int, found bool) {
	i = sort.Search(len(all), func(i int) bool { return ordinal < all[i].end })
	return i, i < len(all) && all[i].has(ordinal)
}

// add records that a message was deleted. It may forget the gaps before the oldest message, where no scan starts.
func (all *gaps) add(ordinal, oldest uint64) {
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
	g.absent |= 1 << (ordinal % gapBlock)
	if g.absent == allAbsent {
		all.addRun(g.run)
	}
}

// addRun records that a run has no messages, and merges it with adjacent gaps. It ignores the partial blocks at either end.
func (all *gaps) addRun(r run) {
	r.end = blockOf(r.end).first
	if r.first >= r.end { // clients choose ordinals, which could overflow below
		return
	}
	r.first = blockOf(r.first + gapBlock - 1).first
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

// remove records that an ordinal has a message. A rejected transfer returns under its old ordinal, and so can split a gap.
func (all *gaps) remove(ordinal uint64) {
	if i, found := all.search(ordinal); found {
		old := (*all)[i]
		block := blockOf(ordinal)
		(*all)[i] = gap{block, old.absent &^ (1 << (ordinal % gapBlock))}
		all.addRun(run{old.first, block.first})
		all.addRun(run{block.end, old.end})
	}
}

// firstBetween returns the first run in [from, to) that lies between whole gaps. If there is none, its end does not exceed its start.
func (all gaps) firstBetween(from, to uint64) run {
	for i, _ := all.search(from); i < len(all) && all[i].first < to; i++ {
		switch g := all[i]; {
		case g.absent != allAbsent:
		case g.has(from):
			from = g.end
		default:
			return run{from, g.first}
		}
	}
	return run{from, to}
}

// gapsAt returns the gaps of the range to which an ordinal belongs.
func (q *queue) gapsAt(ordinal uint64) *gaps {
	if wire.IsScheduled(ordinal) {
		return &q.scheduledGaps
	}
	return &q.gaps
}

// eachRecord calls f with the message records in [from, to), until f returns false or an error. f must not modify the queue.
func (m *Machine) eachRecord(q *queue, from, to uint64, f func(ordinal uint64, record []byte) (more bool, err error)) {
	known := q.gapsAt(from)
	more := true
	for r := known.firstBetween(from, to); more && r.first < r.end; r = known.firstBetween(r.end, to) {
		lo, hi := numberKey(nil, q.keyspace, classMessage, r.first), numberKey(nil, q.keyspace, classMessage, r.end)
		m.each(lo, hi, func(key, value []byte) (_ bool, err error) {
			ordinal := lastNumber(key)
			known.addRun(run{from, ordinal})
			from = ordinal + 1
			more, err = f(ordinal, value)
			return more, err
		})
		more = more && m.err == nil
		if more {
			known.addRun(run{from, r.end})
		}
	}
}

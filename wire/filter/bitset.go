package filter

import (
	"iter"
	"math/bits"
)

// bitset is a sparse set of IDs: its nonzero words, in ascending order.
type bitset []word

// word is a set of IDs from 64×position.
type word struct {
	position int
	bits     uint64
}

func wordOf(id int) word { return word{id / 64, 1 << (id % 64)} }

// bitmap is a dense set of IDs.
type bitmap []uint64

// newBitmap returns an empty set. It has a spare bit, at which the last run ends.
func newBitmap(ids int) bitmap { return make(bitmap, ids/64+1) }
func (b bitmap) add(id int)    { b[uint(id)/64] |= 1 << (uint(id) % 64) }

// runs yields the maximal ranges [from, to) of IDs.
func (b bitmap) runs() iter.Seq2[int, int] {
	return func(yield func(from, to int) bool) {
		from := 0
		carry := uint64(0)
		for i, w := range b {
			for edge := range ones(w ^ (w<<1 | carry)) {
				if w&(1<<edge) != 0 {
					from = i*64 + edge
				} else if !yield(from, i*64+edge) {
					return
				}
			}
			carry = w >> 63
		}
	}
}

// ones yields the positions of the bits that are set.
func ones(w uint64) iter.Seq[int] {
	return func(yield func(int) bool) {
		for rest := w; rest != 0 && yield(bits.TrailingZeros64(rest)); {
			rest &= rest - 1
		}
	}
}

// visitor receives the nonzero words of a set, and returns true to stop the search.
type visitor func(word) (stop bool)

// span visits the IDs in [from, to) that are not excepted, and reports whether the visitor stopped. except may be nil.
func (visit visitor) span(from, to int, except bitmap) bool {
	for ; from < to; from += 64 - from%64 {
		w := word{from / 64, (1<<(to-from) - 1) << (from % 64)}
		if except != nil {
			w.bits &^= except[w.position]
		}
		if w.bits != 0 && visit(w) {
			return true
		}
	}
	return false
}

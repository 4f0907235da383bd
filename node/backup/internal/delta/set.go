package delta

import (
	"encoding/binary"
	"iter"
	"maps"
	"math"
	"math/bits"
	"slices"
)

// Set is a set of ordinals, as ascending runs. Each run is two uvarints: its distance from the previous run, and its length. A malformed
// run ends the set.
type Set []byte

// Runs yields the ranges [first, end) of the set.
func (s Set) Runs() iter.Seq2[uint64, uint64] {
	return func(yield func(first, end uint64) bool) {
		for c := s.Cursor(); c.advance() && yield(c.first, c.end); {
		}
	}
}

// Len returns the number of ordinals.
func (s Set) Len() (n uint64) {
	for first, end := range s.Runs() {
		n += end - first
	}
	return n
}

// Split separates the ordinals below limit that are also in other from the rest.
func (s Set) Split(other Set, limit uint64) (shared, rest Set) {
	var in, out Builder
	c := other.Cursor()
	for at, end := range s.Runs() {
		for at < end {
			has, until := c.Seek(at)
			to := &out
			until = min(until, end)
			if has && at < limit {
				to = &in
				until = min(until, limit)
			}
			to.Add(at, until)
			at = until
		}
	}

	return in.Set(), out.Set()
}

// Cursor looks up ascending ordinals in a set.
type Cursor struct {
	rest       Set
	first, end uint64
}

// Cursor returns a cursor at the start of the set.
func (s Set) Cursor() Cursor { return Cursor{rest: s} }

// End is above all ordinals.
const End = math.MaxUint64

// Seek reports whether the set has an ordinal, and returns the next one for which the result may differ, or End.
func (c *Cursor) Seek(ordinal uint64) (has bool, until uint64) {
	for c.end <= ordinal {
		if !c.advance() {
			return false, End
		}
	}
	if ordinal < c.first {
		return false, c.first
	}
	return true, c.end
}

func (c *Cursor) advance() bool {
	gap, n := binary.Uvarint(c.rest)
	length, m := binary.Uvarint(c.rest[max(n, 0):])
	if n <= 0 || m <= 0 || length == 0 || max(c.end, gap, length) > End/4 {
		return false
	}
	c.rest = c.rest[n+m:]
	c.first = c.end + gap
	c.end = c.first + length
	return true
}

// Builder builds a set from ascending ranges.
type Builder struct {
	set        Set
	encoded    uint64 // the end of set
	first, end uint64 // the run that may still grow
}

// Add adds [first, end).
func (b *Builder) Add(first, end uint64) {
	if first != b.end {
		b.Set()
		b.first = first
	}
	b.end = end
}

// Set returns what has been added.
func (b *Builder) Set() Set {
	if b.first < b.end {
		b.set = binary.AppendUvarint(binary.AppendUvarint(b.set, b.first-b.encoded), b.end-b.first)
		b.encoded = b.end
		b.first = b.end
	}
	return b.set
}

// Bitmap builds a set from ranges in any order. It maps ordinal/64 to a bit for each ordinal.
type Bitmap map[uint64]uint64

// Add adds [first, end).
func (m Bitmap) Add(first, end uint64) {
	for first < end {
		n := min(end-first, 64-first%64)
		m[first/64] |= (1<<n - 1) << (first % 64)
		first += n
	}
}

// Set returns what has been added.
func (m Bitmap) Set() Set {
	var b Builder
	for _, i := range slices.Sorted(maps.Keys(m)) {
		for at, word := 64*i, m[i]; word != 0; {
			gap := uint64(bits.TrailingZeros64(word))
			length := uint64(bits.TrailingZeros64(^(word >> gap)))
			b.Add(at+gap, at+gap+length)
			at += gap + length
			word >>= gap + length
		}
	}
	return b.Set()
}

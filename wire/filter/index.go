package filter

import (
	"index/suffixarray"
	"math/bits"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// index holds the distinct leaves of a field, so that a matcher need not scan them. A text's ID is its position in texts.
type index struct {
	set   map[any]bool // by setKey
	texts []string

	// Each of these is built when an operator first needs it.
	numbers    func() []decimal
	addresses  func() []netip.Addr
	folded     func() map[string][]int
	substrings func() *substrings

	results     map[patternKey]bitset // because subscriptions often share patterns
	resultWords int
}

// maxResultWords limits the cached results to this many words per text.
const maxResultWords = 8

// bitset is a sparse set of IDs: its nonzero words, in ascending order.
type bitset []word

type word struct {
	position int
	bits     uint64
}

func setKey(leaf any) any {
	if n, isNumber := asNumber(leaf); isNumber {
		return n.decimal
	}
	return leaf
}

func newIndex(leaves []any) *index {
	x, numbers := &index{set: map[any]bool{}, results: map[patternKey]bitset{}}, []decimal{}
	for _, leaf := range leaves {
		if key := setKey(leaf); !x.set[key] {
			switch x.set[key] = true; key := key.(type) {
			case string:
				x.texts = append(x.texts, key)
			case decimal:
				numbers = append(numbers, key)
			}
		}
	}
	x.numbers = sync.OnceValue(func() []decimal { return slices.SortedFunc(slices.Values(numbers), decimal.compare) })
	x.addresses, x.folded, x.substrings = sync.OnceValue(x.sortAddresses), sync.OnceValue(x.groupByFold), sync.OnceValue(x.indexSubstrings)
	return x
}

func (x *index) sortAddresses() (all []netip.Addr) {
	for _, text := range x.texts {
		if address, err := netip.ParseAddr(text); err == nil && address.Zone() == "" { // no range contains an address with a zone
			all = append(all, address)
		}
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return all
}

func (x *index) groupByFold() map[string][]int {
	groups := map[string][]int{}
	for id, text := range x.texts {
		key := fold(text)
		groups[key] = append(groups[key], id)
	}
	return groups
}

// fold maps two strings to the same one if and only if [strings.EqualFold] accepts them.
func fold(text string) string {
	return strings.Map(func(r rune) rune {
		for unicode.SimpleFold(r) > r {
			r = unicode.SimpleFold(r)
		}
		return unicode.SimpleFold(r) // wraps around to the least equivalent rune
	}, text)
}

// matching returns the texts that a pattern accepts.
func (x *index) matching(p *pattern) bitset {
	set, cached := x.results[p.patternKey]
	if cached {
		return set
	}
	var candidates []int
	if p.operator == ignoreCase {
		candidates = x.folded()[p.operand]
	} else {
		candidates = x.substrings().candidates(p.parts)
	}
	for _, id := range candidates {
		if p.acceptsText(x.texts[id]) {
			if len(set) == 0 || set[len(set)-1].position != id/64 {
				set = append(set, word{position: id / 64})
			}
			set[len(set)-1].bits |= 1 << (id % 64)
		}
	}
	if x.resultWords > maxResultWords*len(x.texts) {
		x.results, x.resultWords = map[patternKey]bitset{}, 0
	}
	if len(candidates) > 0 {
		x.results[p.patternKey], x.resultWords = set, x.resultWords+len(set)
	}
	return set
}

// coveredBy reports whether each text matches one of the patterns.
func (x *index) coveredBy(patterns []*pattern) bool {
	covered, left := make([]uint64, len(x.texts)/64+1), len(x.texts)
	for i := 0; i < len(patterns) && left > 0; i++ {
		for _, w := range x.matching(patterns[i]) {
			left -= bits.OnesCount64(w.bits &^ covered[w.position])
			covered[w.position] |= w.bits
		}
	}
	return left == 0
}

// substrings is a suffix array of the texts. Each lies between two boundaries, so that a search can be anchored at either end.
type substrings struct {
	*suffixarray.Index
	owners []int32 // for each byte, the ID of its text; a boundary belongs to the following text
	all    []int   // every ID
}

const boundary = "\xff" // not in UTF-8, and so not in a pattern

func (x *index) indexSubstrings() *substrings {
	data := []byte(boundary + strings.Join(x.texts, boundary) + boundary)
	s := &substrings{Index: suffixarray.New(data), owners: make([]int32, 0, len(data))}
	for id, text := range x.texts {
		s.all = append(s.all, id)
		for range len(boundary) + len(text) {
			s.owners = append(s.owners, int32(id))
		}
	}
	return s
}

// candidates returns the ascending IDs of the texts that contain a rare part of a pattern, or all IDs if no part is rare. A lookup takes
// time for each result, so the limit grows gradually.
func (s *substrings) candidates(parts []string) []int {
	for limit := 1; limit <= 1+len(s.all)/4; limit *= 4 {
		for i, part := range parts {
			if part == "" {
				continue
			}
			if i == 0 {
				part = boundary + part
			}
			if i == len(parts)-1 {
				part += boundary
			}
			if found := s.Lookup([]byte(part), limit); len(found) < limit {
				for j, offset := range found {
					found[j] = int(s.owners[offset])
				}
				slices.Sort(found)
				return slices.Compact(found)
			}
		}
	}
	return s.all
}

package filter

import (
	"net/netip"
	"slices"
	"sort"
	"strings"
)

// matcher is a member of a key's list.
type matcher interface {
	// accepts tests a leaf: a string, a result of [Number], a bool or nil.
	accepts(leaf any) bool
	// search reports whether the matcher accepts any leaf of an index.
	search(x *index) bool
}

// literal is a string, a bool or nil.
type literal struct{ value any }

func (l literal) accepts(leaf any) bool { return leaf == l.value }
func (l literal) search(x *index) bool  { return x.set[l.value] }

type exists struct{}

func (exists) accepts(leaf any) bool { return leaf != nil && leaf != "" }
func (exists) search(x *index) bool  { return excludedValues{nil: true, "": true}.search(x) }

// excludedValues is anything-but with values. Its keys come from setKey.
type excludedValues map[any]bool

func (e excludedValues) accepts(leaf any) bool { return !e[setKey(leaf)] }

func (e excludedValues) search(x *index) bool {
	others := len(x.set)
	for key := range e { // order: the count does not depend on it
		if x.set[key] {
			others--
		}
	}
	return others > 0
}

// pattern is a string operator.
type pattern struct {
	patternKey
	parts []string // the literal text around the wildcards
}

type patternKey struct{ operator, operand string }

func (p *pattern) accepts(leaf any) bool {
	text, isString := leaf.(string)
	return isString && p.acceptsText(text)
}

func (p *pattern) acceptsText(text string) bool {
	last := len(p.parts) - 1
	if last == 0 {
		return text == p.operand || p.operator == ignoreCase && strings.EqualFold(text, p.operand)
	}
	rest, ok := strings.CutPrefix(text, p.parts[0])
	if ok {
		rest, ok = strings.CutSuffix(rest, p.parts[last])
	}
	for i := 1; ok && i < last; i++ {
		_, rest, ok = strings.Cut(rest, p.parts[i])
	}
	return ok
}

func (p *pattern) search(x *index) bool { return x.matching(p) != nil }

// excludedPatterns is anything-but with a string operator.
type excludedPatterns []*pattern

func (e excludedPatterns) accepts(leaf any) bool {
	return !slices.ContainsFunc(e, func(p *pattern) bool { return p.accepts(leaf) })
}

func (e excludedPatterns) search(x *index) bool { return len(x.texts) < len(x.set) || !x.coveredBy(e) }

// numericRange is one comparison, or a lower bound followed by an upper one.
type numericRange []comparison

// comparison is a numeric operator and its operand.
type comparison struct {
	accepts [3]bool
	operand number
}

func (r numericRange) accepts(leaf any) bool {
	n, ok := asNumber(leaf)
	return ok && r.contains(n.decimal)
}

func (r numericRange) contains(n decimal) bool {
	for i := range r {
		if !r[i].accepts[1+n.compare(r[i].operand.decimal)] {
			return false
		}
	}
	return true
}

// search tests the least number that is not below the range.
func (r numericRange) search(x *index) bool {
	numbers, least := x.numbers(), slices.Index(r[0].accepts[:], true)-1
	i := sort.Search(len(numbers), func(i int) bool { return numbers[i].compare(r[0].operand.decimal) >= least })
	return i < len(numbers) && r.contains(numbers[i])
}

// addressRange is cidr. Its prefix is masked.
type addressRange struct{ netip.Prefix }

func (r addressRange) accepts(leaf any) bool {
	text, _ := leaf.(string)
	address, err := netip.ParseAddr(text)
	return err == nil && r.Contains(address)
}

func (r addressRange) search(x *index) bool {
	addresses := x.addresses()
	i, _ := slices.BinarySearchFunc(addresses, r.Addr(), netip.Addr.Compare)
	return i < len(addresses) && r.Contains(addresses[i])
}

package filter

import (
	"context"
	"math/bits"
	"slices"
	"strings"
)

// This file implements what AWS's event-ruler calls array consistency: the leaves that satisfy a policy must not come from different
// elements of one array. Trying combinations of leaves would take polynomial time. Instead, one pass from the matching leaves to the root
// computes which sets of keys each part of the message can satisfy.

// node is the message itself (ID 0), an array of several objects, or one of those objects. IDs are in preorder.
type node struct {
	parent   int32
	runStart int32 // the nodes from this ID up to the node itself are siblings
	isArray  bool

	// What the node's children have contributed to the current pass.
	present     keySet // the keys that must be absent, but have a leaf
	satisfiable keySets
}

// keySet has a bit for each term of an alternative, and keySets a bit for each keySet.
type (
	keySet  uint8
	keySets uint32
)

const (
	onlyEmptySet keySets = 1
	_            keySets = 1<<(1<<maxKeys) - 1 // does not compile if maxKeys outgrows the type
)

// unions returns the unions of a set of a with a disjoint set of b.
func (a keySets) unions(b keySets) (result keySets) {
	for s := range ones(uint64(a)) {
		for t := range ones(uint64(b)) {
			if s&t == 0 {
				result |= 1 << (s | t)
			}
		}
	}
	return result
}

// withKeyBefore returns the sets that have an earlier key than the given one.
func (a keySets) withKeyBefore(key int) keySets {
	for s := 0; s < 1<<maxKeys; s += 1 << key {
		a &^= 1 << s
	}
	return a
}

func (in *Input) addNode(parent int32, isArray bool) (id int32) {
	if in.nodes == nil {
		in.nodes = []node{{parent: -1, satisfiable: onlyEmptySet}}
	}

	id = int32(len(in.nodes))
	n := node{parent: parent, runStart: id, isArray: isArray, satisfiable: onlyEmptySet}
	if previous := in.nodes[id-1]; previous.parent == parent {
		n.runStart = previous.runStart
	}
	in.nodes = append(in.nodes, n)
	return id
}

// term is one way to satisfy a condition: by a matching leaf, or by having no leaf.
type term struct {
	*condition
	byAbsence bool
}

// alternatives returns the policy in disjunctive normal form: at most maxCombinations lists of at most maxKeys terms.
func (p *Policy) alternatives() [][]term {
	all := [][]term{nil}
	multiply := func(options [][]term) {
		var product [][]term
		for _, terms := range all {
			for _, option := range options {
				product = append(product, slices.Concat(terms, option))
			}
		}
		all = product
	}

	for _, c := range p.conditions {
		var options [][]term
		if c.matches != nil {
			options = append(options, []term{{condition: c}})
		}
		if c.absent {
			options = append(options, []term{{condition: c, byAbsence: true}})
		}
		multiply(options)
	}

	for _, choice := range p.choices {
		var options [][]term
		for _, branch := range choice {
			options = append(options, branch.alternatives()...)
		}
		multiply(options)
	}

	return all
}

// belowArrays returns the conditions that have leaves in an array of several objects.
func (in *Input) belowArrays(p *Policy) []*condition {
	return slices.DeleteFunc(p.allConditions(), func(c *condition) bool { return !in.field(c).isBelowArray() })
}

// elementsAgree reports whether a policy whose keys match separately also matches within one element of each array.
func (in *Input) elementsAgree(ctx context.Context, p *Policy) bool {
	if in.nodes == nil {
		return true
	}

	below := in.belowArrays(p)
	if min(len(below), p.keys) < 2 && !slices.ContainsFunc(below, func(c *condition) bool { return c.absent }) {
		return true
	}

	owners := map[term]bitmap{} // because alternatives share terms
	return slices.ContainsFunc(p.alternatives(), func(terms []term) bool {
		slices.SortStableFunc(terms, func(a, b term) int { return strings.Compare(a.path, b.path) })
		marks := make([]bitmap, len(terms))
		absent := keySet(0)
		for key, t := range terms {
			if owners[t] == nil {
				owners[t] = newBitmap(len(in.nodes))
				in.field(t.condition).markOwners(ctx, t, owners[t])
			}

			marks[key] = owners[t]
			if t.byAbsence {
				absent |= 1 << key
			} else if slices.Max(marks[key]) == 0 {
				return false
			}
		}

		return ctx.Err() != nil || in.join(marks, absent)
	})
}

// join evaluates an alternative. marks has, for each key, the nodes with a matching leaf, or with any leaf if the key must be absent. It
// visits those nodes and their ancestors, children first.
func (in *Input) join(marks []bitmap, absent keySet) bool {
	pending := newBitmap(len(in.nodes))
	pending.add(0)

	for w := len(pending) - 1; ; w-- {
		for _, m := range marks {
			pending[w] |= m[w]
		}
		for pending[w] != 0 {
			bit := bits.Len64(pending[w]) - 1
			n := &in.nodes[w*64+bit]
			own, alike := keysAt(marks, w, bit)
			pending[w] &^= 1 << bit

			if n.satisfiable == onlyEmptySet && n.present == 0 {
				pending[w] &^= alike & (^uint64(0) << max(0, int(n.runStart)-w*64)) // these siblings would contribute the same
			}

			satisfiable, present := n.finish(own, absent)
			if n.parent < 0 {
				required := keySet(1<<len(marks)-1) &^ absent
				return satisfiable&(1<<required) != 0
			}
			in.nodes[n.parent].addChild(satisfiable, present)
			pending.add(int(n.parent))
		}
	}
}

// keysAt returns the keys that mark a node, and the nodes in its word that have the same marks.
func keysAt(marks []bitmap, w, bit int) (keys keySet, alike uint64) {
	alike = ^uint64(0)
	for key, m := range marks {
		if m[w]&(1<<bit) != 0 {
			keys |= 1 << key
			alike &= m[w]
		} else {
			alike &^= m[w]
		}
	}
	return keys, alike
}

// addChild adds a child's result. An array can use only one of its objects, whereas an object can use all of its arrays.
func (n *node) addChild(satisfiable keySets, present keySet) {
	n.present |= present
	if n.isArray {
		n.satisfiable |= satisfiable
	} else {
		n.satisfiable = n.satisfiable.unions(satisfiable)
	}
}

// finish returns the node's result, given the keys of its own leaves, and resets it for the next pass.
func (n *node) finish(own, absent keySet) (satisfiable keySets, present keySet) {
	satisfiable = n.satisfiable
	present = n.present | own&absent
	n.satisfiable = onlyEmptySet
	n.present = 0

	switch {
	case own&absent != 0:
		return 0, present
	case n.isArray && present != 0:
		// As in event-ruler, a key must be absent from all elements, unless a key that sorts before it has selected one.
		return satisfiable.withKeyBefore(bits.TrailingZeros8(uint8(present))), present
	}

	for key := range ones(uint64(own)) {
		satisfiable |= satisfiable.unions(1 << (1 << key))
	}
	return satisfiable, present
}

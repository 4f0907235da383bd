package filter

import "math/bits"

// ownerIndex maps the values of an [index] to the nodes that have them. The owners of consecutive values, such as those of a numeric range,
// cost a few unions of bitmaps instead of a step per leaf.
type ownerIndex struct {
	owners []int32           // of each leaf, ordered by the ID of its value
	starts []int32           // for each ID, its first position in owners
	blocks map[[2]int]bitmap // the owners in an aligned range of positions, built on demand
}

// newOwnerIndex sorts the leaves of an indexed field by counting.
func newOwnerIndex(f *field) *ownerIndex {
	ids := f.index.ids
	o := &ownerIndex{make([]int32, len(f.leaves)), make([]int32, len(ids)+1), map[[2]int]bitmap{}}

	for _, leaf := range f.leaves {
		o.starts[ids[setKey(leaf)]]++
	}
	for id := range len(ids) {
		o.starts[id+1] += o.starts[id]
	}

	for i, leaf := range f.leaves {
		start := &o.starts[ids[setKey(leaf)]]
		*start--
		o.owners[*start] = int32(f.owner(i))
	}
	return o
}

// mark adds the owners of some values to nodes.
func (o *ownerIndex) mark(values, nodes bitmap) {
	for first, end := range values.runs() {
		for from, to := int(o.starts[first]), int(o.starts[end]); from < to; {
			size := 1 << min(bits.TrailingZeros(uint(from)), bits.Len(uint(to-from))-1)
			o.markBlock(from, from+size, nodes)
			from += size
		}
	}
}

// markBlock caches a block only if it has more leaves than its bitmap has words, which bounds the cache at two words per leaf.
func (o *ownerIndex) markBlock(from, to int, nodes bitmap) {
	if to-from <= len(nodes) {
		for _, owner := range o.owners[from:to] {
			nodes.add(int(owner))
		}
		return
	}

	block := o.blocks[[2]int{from, to}]
	if block == nil {
		block = make(bitmap, len(nodes))
		for _, owner := range o.owners[from:to] {
			block.add(int(owner))
		}
		o.blocks[[2]int{from, to}] = block
	}

	for w := range nodes {
		nodes[w] |= block[w]
	}
}

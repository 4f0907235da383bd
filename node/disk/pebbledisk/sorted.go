package pebbledisk

import (
	"bytes"
	"cmp"
	"slices"
	"sync"

	"sqsd/node/disk"
)

// operation is one write of a batch.
type operation struct {
	kind       disk.OpKind
	key, value []byte
}

// sorter holds the buffers of eachSorted.
type sorter struct {
	operations []operation
	order      []int32 // indexes into operations, which are too large to swap
}

var sorters = sync.Pool{New: func() any { return new(sorter) }}

// eachSorted is like b.Each, but orders the writes by key where that has the same effect: writes to one key keep their order, and no write
// passes a range deletion. A memtable inserts a key without a search if it follows the previous one, and the queue machine interleaves
// several ascending sequences.
func eachSorted(b *disk.Batch, f func(kind disk.OpKind, key, value []byte)) {
	s := sorters.Get().(*sorter)
	b.Each(func(kind disk.OpKind, key, value []byte) {
		if kind == disk.OpDeleteRange {
			s.drain(f)
			f(kind, key, value)
			return
		}
		s.order = append(s.order, int32(len(s.operations)))
		s.operations = append(s.operations, operation{kind, key, value})
	})

	s.drain(f)
	sorters.Put(s)
}

func (s *sorter) drain(f func(kind disk.OpKind, key, value []byte)) {
	slices.SortFunc(s.order, func(a, b int32) int {
		return cmp.Or(bytes.Compare(s.operations[a].key, s.operations[b].key), int(a-b))
	})
	for _, i := range s.order {
		o := &s.operations[i]
		f(o.kind, o.key, o.value)
	}

	clear(s.operations) // the pool must not pin the batch
	s.operations = s.operations[:0]
	s.order = s.order[:0]
}

package seglog

import (
	"github.com/tidwall/btree"

	"sqsd/node/disk"
)

// index maps each key to the location of its value, and tracks which values of each segment are live.
type index struct{ *btree.BTreeG[indexEntry] }

type indexEntry struct {
	key string
	at  location
}

func newIndex() index {
	return index{btree.NewBTreeGOptions(func(a, b indexEntry) bool { return a.key < b.key }, btree.Options{NoLocks: true})}
}

func (x *index) get(key string) (location, bool) {
	e, ok := x.Get(indexEntry{key: key})
	return e.at, ok
}

// location is where a value is stored.
type location struct {
	segment        *segment
	number         uint32
	offset, length uint32
	checksum       uint32 // lets a read verify the value without the rest of its frame
}

// storedBytes is an upper bound on the size of the operation that sets a key to the value.
func (at location) storedBytes(key string) int { return len(key) + int(at.length) + 8 }

// apply records the next operation of the head segment.
func (x *index) apply(head *segment, op operation) {
	switch op.kind {
	case disk.OpSet:
		x.set(head, head.values, op)
		head.values++
	case disk.OpDelete, disk.OpSingleDelete:
		x.remove(string(op.key))
	case disk.OpDeleteRange:
		x.each(op.key, op.value, func(key string, at location) bool {
			at.release(key)
			return true
		})
		// All shards wait meanwhile, and a truncation may cover a million entries, so it drops whole subtrees.
		x.DeleteRange(indexEntry{key: string(op.key)}, indexEntry{key: string(op.value)}, &btree.DeleteRangeOptions{NoReturn: true})
	}
}

func (x *index) set(s *segment, number uint32, op operation) {
	key := string(op.key)
	at := location{s, number, uint32(op.offset), uint32(len(op.value)), checksum(op.value)}
	s.live.add(number)
	s.liveBytes += at.storedBytes(key)
	if old, ok := x.Set(indexEntry{key, at}); ok {
		old.at.release(key)
	}
}

func (x *index) remove(key string) {
	if old, ok := x.Delete(indexEntry{key: key}); ok {
		old.at.release(key)
	}
}

func (at location) release(key string) {
	at.segment.live.remove(at.number)
	at.segment.liveBytes -= at.storedBytes(key)
}

// each calls visit with the keys in [lo, hi) in ascending order until it returns false.
func (x *index) each(lo, hi []byte, visit func(key string, at location) bool) {
	x.Ascend(indexEntry{key: string(lo)}, func(e indexEntry) bool { return e.key < string(hi) && visit(e.key, e.at) })
}

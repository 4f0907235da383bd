package memdisk

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/tidwall/btree"

	"sqsd/node/disk"
)

// Record is a key-value pair.
type Record struct {
	Key, Value []byte
	sets       uint32 // number of sets since the key's last removal, to validate SingleDelete
}

// Content is an in-memory key-value store with copy-on-write clones.
type Content struct {
	// Tree holds the records in key order. Callers must not modify it.
	Tree *btree.BTreeG[Record]
}

// New returns an empty store.
func New() *Content {
	less := func(a, b Record) bool { return bytes.Compare(a.Key, b.Key) < 0 }
	return &Content{Tree: btree.NewBTreeGOptions(less, btree.Options{NoLocks: true})}
}

// Clone returns an independent copy in constant time.
func (c *Content) Clone() *Content { return &Content{Tree: c.Tree.Copy()} }

// Write applies b and retains its buffer, so the caller must not reuse b. If b violates the contract of SingleDelete, Write still applies
// it, but returns an error.
func (c *Content) Write(b *disk.Batch) error {
	var broken error
	var hint btree.PathHint // the keys of a batch are mostly neighbors

	b.Each(func(kind disk.OpKind, key, value []byte) {
		switch kind {
		case disk.OpSet:
			if old, existed := c.Tree.SetHint(Record{Key: key, Value: value, sets: 1}, &hint); existed {
				c.Tree.SetHint(Record{Key: key, Value: value, sets: old.sets + 1}, &hint)
			}
		case disk.OpDelete:
			c.Tree.Delete(Record{Key: key})
		case disk.OpSingleDelete:
			old, _ := c.Tree.Delete(Record{Key: key})
			if old.sets != 1 {
				broken = fmt.Errorf("single delete of key %x, which was set %d times", key, old.sets)
			}
		case disk.OpDeleteRange:
			if bytes.Compare(key, value) >= 0 {
				return
			}
			c.Tree.DeleteRange(Record{Key: key}, Record{Key: value}, &btree.DeleteRangeOptions{NoReturn: true})
		}
	})

	return broken
}

// Get implements disk.Reader.
func (c *Content) Get(key []byte) ([]byte, error) {
	r, ok := c.Tree.Get(Record{Key: key})
	if !ok {
		return nil, disk.ErrNotFound
	}
	return append(make([]byte, 0, len(r.Value)), r.Value...), nil
}

// Scan implements disk.Reader. It lends f a copy of each record and erases it afterwards. A caller that keeps a slice thus fails at once,
// and not only when Pebble happens to reuse a block.
func (c *Content) Scan(lo, hi []byte, f func(key, value []byte) bool) error {
	var lent []byte
	c.Tree.Ascend(Record{Key: lo}, func(r Record) bool {
		if bytes.Compare(r.Key, hi) >= 0 {
			return false
		}

		split, end := len(r.Key), len(r.Key)+len(r.Value)
		lent = slices.Grow(lent[:0], end)
		lent = append(append(lent, r.Key...), r.Value...)
		more := f(lent[:split:split], lent[split:end:end])
		clear(lent)
		return more
	})
	return nil
}

// Close does nothing. It lets a clone implement disk.Snapshot.
func (c *Content) Close() error { return nil }

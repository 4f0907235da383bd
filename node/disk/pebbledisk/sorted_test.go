package pebbledisk

import (
	"strings"
	"testing"

	"sqsd/node/disk"
)

func TestSortedBatchKeepsTheOrderOfConflictingWrites(t *testing.T) {
	var b disk.Batch
	b.Set([]byte("c"), []byte("2"))
	b.Set([]byte("b"), []byte("1"))
	b.SingleDelete([]byte("c"))
	b.Set([]byte("c"), []byte("1"))
	b.DeleteRange([]byte("a"), []byte("z"))
	b.Set([]byte("b"), []byte("2"))
	b.Set([]byte("a"), []byte("1"))
	var writes []string
	eachSorted(&b, func(_ disk.OpKind, key, value []byte) { writes = append(writes, string(key)+string(value)) })
	if got, want := strings.Join(writes, " "), "b1 c2 c c1 az a1 b2"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

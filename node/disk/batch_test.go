package disk

import (
	"fmt"
	"slices"
	"testing"
)

func TestBatchOrder(t *testing.T) {
	var b, more Batch
	b.Set([]byte("old"), []byte("dropped"))
	at := b.Size()
	b.Set([]byte("a"), []byte("two "), []byte("parts"))
	b.Drop(0)
	more.Delete([]byte("b"))
	more.DeleteRange([]byte("c"), []byte("d"))
	b.Append(&more)

	var got []string
	describe := func(kind OpKind, key, value string) string { return fmt.Sprintf("%d %s %s", kind, key, value) }
	b.Each(func(kind OpKind, key, value []byte) { got = append(got, describe(kind, string(key), string(value))) })
	want := []string{describe(OpSet, "a", "two parts"), describe(OpDelete, "b", ""), describe(OpDeleteRange, "c", "d")}
	if !slices.Equal(got, want) || b.Len() != len(want) {
		t.Errorf("got %q with Len %d, want %q", got, b.Len(), want)
	}
	if value := b.Value(at); string(value) != "two parts" {
		t.Errorf("Value returned %q", value)
	}
}

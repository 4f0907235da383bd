package set

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
)

const keyspace, pageKeys = 1, 4

// number is an element whose value repeats its key, which shows whether a set has read the value.
type number struct{ key, value uint64 }

func (n *number) Code(c *codec.Coder)     { c.Uint(&n.value) }
func (n *number) Position() keys.Position { return keys.At(n.key, 0) }
func (n *number) Prefix(dst []byte, keyspace uint64) []byte {
	return keys.Prefix(dst, keyspace, keys.Age)
}
func (n *number) ParseKey(key []byte) { n.key = keys.LastPosition(key).First }

// mapStore fails its test where a machine would stop.
type mapStore struct {
	t      *testing.T
	values map[string][]byte
}

func (s mapStore) KeyBuffer() []byte                         { return nil }
func (s mapStore) Put(key []byte, r codec.Record)            { s.values[string(key)] = codec.Append(nil, r) }
func (s mapStore) Delete(key []byte)                         { delete(s.values, string(key)) }
func (s mapStore) Decode(value []byte, r codec.Record) error { return codec.Read(value, r) }
func (s mapStore) PageKeys() int                             { return pageKeys }
func (s mapStore) FailInvariant(format string, args ...any)  { s.t.Fatalf(format, args...) }
func (s mapStore) IsStopped() bool                           { return false }

func (s mapStore) Get(key []byte, r codec.Record) bool {
	value, ok := s.values[string(key)]
	return ok && s.Decode(value, r) == nil
}

func (s mapStore) Each(lo, hi []byte, f func(key, value []byte) (bool, error)) {
	for _, key := range slices.Sorted(maps.Keys(s.values)) {
		if key < string(lo) || key >= string(hi) {
			continue
		}
		more, err := f([]byte(key), s.values[key])
		if err != nil {
			s.t.Fatal(err)
		}
		if !more {
			return
		}
	}
}

// reopened returns a set as a restart restores it.
func reopened(store mapStore, s *Set[number, *number]) (again Set[number, *number]) {
	if err := codec.Read(codec.Append(nil, s), &again); err != nil {
		store.t.Fatal(err)
	}
	again.Fill(store, keyspace, 1)
	return again
}

func TestSetAgreesWithASortedListAndCachesOnePage(t *testing.T) {
	store := mapStore{t, map[string][]byte{}}
	random := rand.New(rand.NewPCG(1, 2))
	var s Set[number, *number]
	var want []uint64
	for step := range 3000 {
		n := random.Uint64N(1 + uint64(step/150))
		if i, found := slices.BinarySearch(want, n); found {
			s.Remove(store, keyspace, &number{key: n})
			want = slices.Delete(want, i, i+1)
		} else {
			s.Add(store, keyspace, &number{n, n})
			want = slices.Insert(want, i, n)
		}
		if random.IntN(20) == 0 {
			s = reopened(store, &s)
		}

		var got []uint64
		s.Ascend(store, keyspace, func(e *number) bool {
			got = append(got, e.value)
			return true
		})
		if !slices.Equal(got, want) || s.Len() != uint64(len(want)) {
			t.Fatalf("step %d: the set counts %d and has %v, want %v", step, s.Len(), got, want)
		}
		if s.Cached() > pageKeys || (len(want) > 0 && s.At(0).key != want[0]) {
			t.Fatalf("step %d: %v of %v are cached", step, s.head[s.start:], want)
		}
	}
}

// Package set is an ordered set in the state machine's store, with its first elements cached in memory.
package set

import (
	"cmp"
	"slices"
	"sort"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
)

// Set is an ordered set. The zero value is empty. Invariant: the position of the first element is always known, so no
// scan has to skip the tombstones of removed elements.
type Set[E any, P Element[E]] struct {
	count uint64 // number of elements in the store
	head  []E    // head[start:] is the cached prefix, in order
	start int    // number of removed elements at the front of head
	more  bool   // whether the store has elements beyond the cached prefix
	bound E      // the first uncached element; valid only if more is set
	page  int    // elements per read; 0 means Store.PageKeys
}

// Element is the constraint on a pointer to a set's element type.
type Element[E any] interface {
	*E
	codec.Record // codes the stored value
	// Position orders the elements, and ends their keys.
	Position() keys.Position
	// Prefix appends the common prefix of the set's keys to dst.
	Prefix(dst []byte, keyspace uint64) []byte
	// ParseKey sets the fields that are encoded in the key.
	ParseKey(key []byte)
}

// Store is the storage that all sets of a machine share. A storage error stops the machine, so the methods return none.
type Store interface {
	// KeyBuffer returns an empty buffer for the key of the next call.
	KeyBuffer() []byte
	Put(key []byte, r codec.Record)
	Delete(key []byte)
	// Get decodes the record at key into r, and reports whether it exists.
	Get(key []byte, r codec.Record) bool
	// Each calls f with the records in [lo, hi), until f returns false or an error.
	Each(lo, hi []byte, f func(key, value []byte) (more bool, err error))
	// Decode reads a value that Each has passed. The record does not refer to the value afterwards.
	Decode(value []byte, r codec.Record) error
	// PageKeys returns how many elements a set caches, unless it has a page size of its own.
	PageKeys() int
	// FailInvariant stops the machine, and IsStopped reports whether anything has.
	FailInvariant(format string, args ...any)
	IsStopped() bool
}

// Key appends the key of an element to dst.
func Key[E any, P Element[E]](dst []byte, keyspace uint64, e P) []byte {
	return e.Position().Append(e.Prefix(dst, keyspace))
}

// Len returns the number of elements.
func (s *Set[E, P]) Len() uint64 { return s.count }

// Cached returns the number of elements in memory.
func (s *Set[E, P]) Cached() int { return len(s.head) - s.start }

// At returns the i-th element, which must be in memory.
func (s *Set[E, P]) At(i int) *E { return &s.head[s.start+i] }

// FirstUncached returns the key fields of the first element that is only in the store, if there is one.
func (s *Set[E, P]) FirstUncached() (e E, ok bool) { return s.bound, s.more }

// IsAllCached reports whether all elements are in memory.
func (s *Set[E, P]) IsAllCached() bool { return uint64(s.Cached()) == s.count }

// First returns the position of the first element, or keys.MaxPosition if the set is empty.
func (s *Set[E, P]) First() keys.Position {
	switch {
	case s.Cached() > 0:
		return P(s.At(0)).Position()
	case s.count > 0:
		return P(&s.bound).Position()
	}
	return keys.MaxPosition
}

// Prefix returns the common prefix of the keys of a set that is not empty.
func (s *Set[E, P]) Prefix(keyspace uint64) []byte {
	if s.Cached() > 0 {
		return P(s.At(0)).Prefix(nil, keyspace)
	}
	return P(&s.bound).Prefix(nil, keyspace)
}

// Add stores an element, which must not be in the set.
func (s *Set[E, P]) Add(store Store, keyspace uint64, e *E) {
	store.Put(Key(store.KeyBuffer(), keyspace, P(e)), P(e))
	s.count++

	if s.more && !P(e).Position().Before(P(&s.bound).Position()) {
		return
	}

	if len(s.head) == cap(s.head) && s.start > 0 {
		s.head = s.head[:copy(s.head, s.head[s.start:])]
		s.start = 0
	}
	s.head = slices.Insert(s.head, s.search(P(e).Position()), *e)

	if s.Cached() > s.pageSize(store) {
		last := len(s.head) - 1
		s.bound = s.head[last]
		s.more = true
		s.head = s.head[:last]
	}
}

// Remove deletes an element, which must be in the set. Only the key fields of e are used.
func (s *Set[E, P]) Remove(store Store, keyspace uint64, e *E) {
	store.Delete(Key(store.KeyBuffer(), keyspace, P(e)))
	s.count--
	if s.count == 0 {
		*s = Set[E, P]{head: s.head[:0], page: s.page}
		return
	}

	at := P(e).Position()
	if s.Cached() > 0 && P(s.At(0)).Position() == at {
		s.start++
		if s.start == len(s.head) {
			s.head = s.head[:0]
			s.start = 0
		}
	} else if i := s.search(at); i < len(s.head) && P(&s.head[i]).Position() == at {
		s.head = slices.Delete(s.head, i, i+1)
	}

	switch {
	case s.IsAllCached():
		s.more = false
	case s.more && (s.Cached() == 0 || at == P(&s.bound).Position()): // or tombstones would pile up behind a stuck first element
		s.readPage(store, keyspace)
	}
}

// search returns the index in head at which a position is, or would be.
func (s *Set[E, P]) search(p keys.Position) int {
	if n := len(s.head); n == s.start || P(&s.head[n-1]).Position().Before(p) {
		return n
	}
	return s.start + sort.Search(s.Cached(), func(i int) bool { return !P(s.At(i)).Position().Before(p) })
}

// Load makes s a set of count elements in the store, the first of which is e.
func (s *Set[E, P]) Load(count uint64, e E) {
	*s = Set[E, P]{count: count, more: count > 0, bound: e, page: s.page}
}

// LoadOnly makes s a set whose only element is e, which is already in the store. It saves the read that would follow [Set.Load].
func (s *Set[E, P]) LoadOnly(e E) {
	*s = Set[E, P]{count: 1, head: []E{e}, page: s.page}
}

// SetPageSize sets how many elements the set caches, in place of [Store.PageKeys].
func (s *Set[E, P]) SetPageSize(n int) { s.page = n }

func (s *Set[E, P]) pageSize(store Store) int { return cmp.Or(s.page, store.PageKeys()) }

// Ascend calls f with the elements in order until it returns false. It does not change what is cached, and f must not change the set.
func (s *Set[E, P]) Ascend(store Store, keyspace uint64, f func(*E) (more bool)) {
	for i := range s.Cached() {
		if !f(s.At(i)) {
			return
		}
	}

	if !s.more {
		return
	}
	left := s.count - uint64(s.Cached())
	store.Each(Key(nil, keyspace, P(&s.bound)), keys.MaxPosition.Append(s.Prefix(keyspace)), func(key, value []byte) (bool, error) {
		var e E
		P(&e).ParseKey(key)
		err := store.Decode(value, P(&e))
		left--
		return err == nil && f(&e) && left > 0, err
	})
}

// Fill reads the next page from the store if fewer elements than wanted are in memory.
func (s *Set[E, P]) Fill(store Store, keyspace uint64, wanted int) {
	if s.more && s.Cached() < wanted {
		s.readPage(store, keyspace)
	}
}

// readPage extends the cached prefix to a page. It stops at the last element, which any number of tombstones may follow.
func (s *Set[E, P]) readPage(store Store, keyspace uint64) {
	if store.IsStopped() {
		return
	}

	s.head = slices.Delete(s.head, 0, s.start)
	s.start = 0
	s.more = false
	if only := s.bound; s.count == 1 && store.Get(Key(store.KeyBuffer(), keyspace, P(&only)), P(&only)) {
		s.head = append(s.head, only)
		return
	}

	lo, hi := Key(nil, keyspace, P(&s.bound)), keys.MaxPosition.Append(P(&s.bound).Prefix(nil, keyspace))
	store.Each(lo, hi, func(key, value []byte) (bool, error) {
		var e E
		P(&e).ParseKey(key)
		if s.Cached() == s.pageSize(store) {
			s.bound = e
			s.more = true
			return false, nil
		}
		err := store.Decode(value, P(&e))
		s.head = append(s.head, e)
		return !s.IsAllCached(), err
	})

	if s.Cached() == 0 {
		store.FailInvariant("a set counts %d elements, but has none from position %v", s.count, P(&s.bound).Position())
		s.head = append(s.head, s.bound) // the machine has stopped, but callers still expect an element
	}
}

// Code codes the size of the set and the position of its first element.
func (s *Set[E, P]) Code(c *codec.Coder) {
	count := s.count
	first := s.First()
	c.Uint(&count)
	if count > 0 {
		c.Uint(&first.First)
		c.Uint(&first.Second)
	}

	switch {
	case c.Reading() && count == 0:
		s.Load(0, *new(E))
	case c.Reading():
		var e E
		P(&e).ParseKey(first.Append(nil))
		if P(&e).Position() != first {
			c.Fail(codec.ErrNumber)
		}
		s.Load(count, e)
	}
}

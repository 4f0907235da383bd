package queue

import (
	"cmp"
	"slices"
	"sort"

	"sqsd/node/codec"
)

// set is an ordered set in the store, with a prefix cached in memory. Invariant: the position of the first element is always known, so no
// scan has to skip the tombstones of removed elements.
type set[E any, P element[E]] struct {
	count uint64 // number of elements in the store
	head  []E    // head[start:] is the cached prefix, in order
	start int    // number of removed elements at the front of head
	more  bool   // whether the store has elements beyond the cached prefix
	bound E      // the first uncached element; valid only if more is set
	page  int    // elements per read; 0 means Config.PageKeys
}

// element is the constraint on a pointer to a set's element type.
type element[E any] interface {
	*E
	codec.Record // codes the stored value
	position() position
	// prefix appends the common prefix of the set's keys to dst.
	prefix(dst []byte, keyspace uint64) []byte
	// parseKey sets the fields that are encoded in the key.
	parseKey(key []byte)
}

func elementKey[E any, P element[E]](dst []byte, keyspace uint64, e P) []byte {
	return e.position().append(e.prefix(dst, keyspace))
}

// cached returns the number of elements in memory, and at returns the i-th of them.
func (s *set[E, P]) cached() int { return len(s.head) - s.start }
func (s *set[E, P]) at(i int) *E { return &s.head[s.start+i] }

func (s *set[E, P]) isAllCached() bool { return uint64(s.cached()) == s.count }

// first returns the position of the first element, or maxPosition if the set is empty.
func (s *set[E, P]) first() position {
	switch {
	case s.cached() > 0:
		return P(s.at(0)).position()
	case s.count > 0:
		return P(&s.bound).position()
	}
	return maxPosition
}

// prefix returns the common prefix of the keys of a set that is not empty.
func (s *set[E, P]) prefix(keyspace uint64) []byte {
	if s.cached() > 0 {
		return P(s.at(0)).prefix(nil, keyspace)
	}
	return P(&s.bound).prefix(nil, keyspace)
}

func (s *set[E, P]) add(m *Machine, keyspace uint64, e *E) {
	m.put(elementKey(m.key[:0], keyspace, P(e)), P(e))
	s.count++

	if s.more && !P(e).position().before(P(&s.bound).position()) {
		return
	}

	if len(s.head) == cap(s.head) && s.start > 0 {
		s.head = s.head[:copy(s.head, s.head[s.start:])]
		s.start = 0
	}
	s.head = slices.Insert(s.head, s.search(P(e).position()), *e)

	if s.cached() > s.pageSize(m) {
		last := len(s.head) - 1
		s.bound = s.head[last]
		s.more = true
		s.head = s.head[:last]
	}
}

// remove deletes an element, which must be in the set. Only the key fields of e are used.
func (s *set[E, P]) remove(m *Machine, keyspace uint64, e *E) {
	m.store.Delete(elementKey(m.key[:0], keyspace, P(e)))
	s.count--
	if s.count == 0 {
		*s = set[E, P]{head: s.head[:0], page: s.page}
		return
	}

	at := P(e).position()
	if s.cached() > 0 && P(s.at(0)).position() == at {
		s.start++
		if s.start == len(s.head) {
			s.head = s.head[:0]
			s.start = 0
		}
	} else if i := s.search(at); i < len(s.head) && P(&s.head[i]).position() == at {
		s.head = slices.Delete(s.head, i, i+1)
	}

	switch {
	case s.isAllCached():
		s.more = false
	case s.more && (s.cached() == 0 || at == P(&s.bound).position()): // or tombstones would pile up behind a stuck first element
		s.readPage(m, keyspace)
	}
}

// search returns the index in head at which a position is, or would be.
func (s *set[E, P]) search(p position) int {
	if n := len(s.head); n == s.start || P(&s.head[n-1]).position().before(p) {
		return n
	}
	return s.start + sort.Search(s.cached(), func(i int) bool { return !P(s.at(i)).position().before(p) })
}

// load makes s a set of count elements in the store, the first of which is e.
func (s *set[E, P]) load(count uint64, e E) {
	*s = set[E, P]{count: count, more: count > 0, bound: e, page: s.page}
}

func (s *set[E, P]) pageSize(m *Machine) int { return cmp.Or(s.page, m.config.PageKeys) }

// ascend calls f with the elements in order until it returns false. It does not change what is cached, and f must not change the set.
func (s *set[E, P]) ascend(m *Machine, keyspace uint64, f func(*E) (more bool)) {
	for i := range s.cached() {
		if !f(s.at(i)) {
			return
		}
	}

	if !s.more {
		return
	}
	left := s.count - uint64(s.cached())
	m.each(elementKey(nil, keyspace, P(&s.bound)), maxPosition.append(s.prefix(keyspace)), func(key, value []byte) (bool, error) {
		var e E
		P(&e).parseKey(key)
		err := m.coder.Read(string(value), P(&e))
		left--
		return err == nil && f(&e) && left > 0, err
	})
}

// fill reads the next page from the store if fewer elements than wanted are in memory.
func (s *set[E, P]) fill(m *Machine, keyspace uint64, wanted int) {
	if s.more && s.cached() < wanted {
		s.readPage(m, keyspace)
	}
}

// readPage extends the cached prefix to a page. It stops at the last element, which any number of tombstones may follow.
func (s *set[E, P]) readPage(m *Machine, keyspace uint64) {
	if m.err != nil {
		return
	}

	s.head = slices.Delete(s.head, 0, s.start)
	s.start = 0
	s.more = false
	if only := s.bound; s.count == 1 && m.get(elementKey(m.key[:0], keyspace, P(&only)), P(&only)) {
		s.head = append(s.head, only)
		return
	}

	lo, hi := elementKey(nil, keyspace, P(&s.bound)), maxPosition.append(P(&s.bound).prefix(nil, keyspace))
	m.each(lo, hi, func(key, value []byte) (bool, error) {
		var e E
		P(&e).parseKey(key)
		if s.cached() == s.pageSize(m) {
			s.bound = e
			s.more = true
			return false, nil
		}
		err := m.coder.Read(string(value), P(&e))
		s.head = append(s.head, e)
		return !s.isAllCached(), err
	})

	if s.cached() == 0 {
		m.failInvariant("a set counts %d elements, but has none from position %v", s.count, P(&s.bound).position())
		s.head = append(s.head, s.bound) // the machine has stopped, but callers still expect an element
	}
}

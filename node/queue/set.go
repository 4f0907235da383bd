package queue

import (
	"cmp"
	"slices"
	"sort"

	"sqsd/node/codec"
)

// set is an ordered set in the store. Its first elements are also in memory. Because the first one is always known, no scan
// has to pass the tombstones of elements that were deleted before it.
type set[E any, P element[E]] struct {
	count uint64
	head  []E // in order
	start int // elements of head before it were removed
	more  bool
	bound E   // the first element that is only in the store, if there are more
	page  int // how many are read at a time; Config.PageKeys if it is 0
}

// element is what a set holds. It is passed as a pointer.
type element[E any] interface {
	*E
	codec.Record // its value in the store
	position() position
	// prefix is the start of all keys of its set.
	prefix(dst []byte, keyspace uint64) []byte
	// find reads the fields that are in the key.
	find(key []byte)
}

func elementKey[E any, P element[E]](dst []byte, keyspace uint64, e P) []byte {
	return e.position().append(e.prefix(dst, keyspace))
}

// known is how many of the first elements are in memory, and at is the i-th of them.
func (s *set[E, P]) known() int  { return len(s.head) - s.start }
func (s *set[E, P]) at(i int) *E { return &s.head[s.start+i] }

// first is the position of the first element, or lastOfAll.
func (s *set[E, P]) first() position {
	switch {
	case s.known() > 0:
		return P(s.at(0)).position()
	case s.count > 0:
		return P(&s.bound).position()
	}
	return lastOfAll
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
	if s.known() > s.pageSize(m) {
		last := len(s.head) - 1
		s.bound, s.more = s.head[last], true
		s.head = s.head[:last]
	}
}

// remove removes an element. Only the fields of its key need to be right.
func (s *set[E, P]) remove(m *Machine, keyspace uint64, e *E) {
	m.store.Delete(elementKey(m.key[:0], keyspace, P(e)))
	if s.count--; s.count == 0 {
		*s = set[E, P]{head: s.head[:0], page: s.page}
		return
	}
	at := P(e).position()
	if s.known() > 0 && P(s.at(0)).position() == at {
		if s.start++; s.start == len(s.head) {
			s.head, s.start = s.head[:0], 0
		}
	} else if i := s.search(at); i < len(s.head) && P(&s.head[i]).position() == at {
		s.head = slices.Delete(s.head, i, i+1)
	}
	s.fill(m, keyspace, 1)
}

// search returns the index in head at which a position is, or would be.
func (s *set[E, P]) search(p position) int {
	if n := len(s.head); n == s.start || P(&s.head[n-1]).position().before(p) {
		return n
	}
	return s.start + sort.Search(s.known(), func(i int) bool { return !P(s.at(i)).position().before(p) })
}

// load makes s a set of count elements in the store, the first of which is e.
func (s *set[E, P]) load(count uint64, e E) {
	*s = set[E, P]{count: count, more: count > 0, bound: e, page: s.page}
}

func (s *set[E, P]) pageSize(m *Machine) int { return cmp.Or(s.page, m.config.PageKeys) }

// fill reads the next page from the store if fewer elements than wanted are in memory.
func (s *set[E, P]) fill(m *Machine, keyspace uint64, wanted int) {
	if !s.more || s.known() >= wanted || m.err != nil {
		return
	}
	s.more = false
	if only := s.bound; s.count == 1 && m.get(elementKey(m.key[:0], keyspace, P(&only)), P(&only)) {
		s.head = append(s.head, only)
		return
	}
	most := max(wanted, s.pageSize(m))
	lo, hi := elementKey(nil, keyspace, P(&s.bound)), lastOfAll.append(P(&s.bound).prefix(nil, keyspace))
	m.each(lo, hi, func(key, value []byte) (bool, error) {
		var e E
		P(&e).find(key)
		if s.known() == most {
			s.bound, s.more = e, true
			return false, nil
		}
		err := m.coder.Read(string(value), P(&e))
		s.head = append(s.head, e)
		return true, err
	})
	if s.known() == 0 {
		m.breach("a set counts %d elements, but has none from position %v", s.count, P(&s.bound).position())
		s.head = append(s.head, s.bound) // the machine has stopped, but callers still expect an element
	}
}

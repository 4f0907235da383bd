// Package cache is a map of bounded size, for values that can be computed or read again.
//
// A full cache picks two entries at random, and evicts the one that was used less recently. Entries in frequent use therefore stay, as with
// LRU. Unlike with LRU, a cycle over slightly more keys than fit still mostly hits, so there is no size at which the cost jumps.
//
// The random numbers have a fixed seed, so the same calls always evict the same entries.
package cache

import (
	"math/rand/v2"
	"slices"
	"time"
)

// SweepInterval is the least time for which [Map.Sweep] keeps an unused entry.
const SweepInterval = 90 * time.Second

// Map is a cache. The zero value is empty. It is not safe for concurrent use, not even by readers.
type Map[K comparable, V any] struct {
	entries []entry[K, V]
	index   map[K]int // into entries
	size    int       // of all entries
	clock   uint64    // counts the uses
	swept   uint64    // the clock at the latest sweep
	sweepAt time.Time // when the next one is due
	random  rand.PCG
}

type entry[K comparable, V any] struct {
	key   K
	value V
	size  int
	used  uint64
}

// Len returns the number of entries.
func (m *Map[K, V]) Len() int { return len(m.entries) }

// Size returns the total size of the entries.
func (m *Map[K, V]) Size() int { return m.size }

// Get returns the value of a key, and records the use.
func (m *Map[K, V]) Get(key K) (value V, found bool) {
	i, found := m.index[key]
	if found {
		m.clock++
		value = m.entries[i].value
		m.entries[i].used = m.clock
	}
	return value, found
}

// Peek is like Get, but has no effect on later evictions.
func (m *Map[K, V]) Peek(key K) (value V, found bool) {
	i, found := m.index[key]
	if found {
		value = m.entries[i].value
	}
	return value, found
}

// Put adds or replaces an entry, whose size is in the unit of Trim's limit. It evicts nothing, so the owner decides when that is safe.
func (m *Map[K, V]) Put(key K, value V, size int) {
	if m.index == nil {
		m.index = map[K]int{}
	}

	m.Delete(key)
	m.clock++
	m.size += size
	m.index[key] = len(m.entries)
	m.entries = append(m.entries, entry[K, V]{key, value, size, m.clock})
}

// Trim evicts entries until their total size is at most limit, and passes them to evicted unless that is nil. The most recently used entry
// always stays.
func (m *Map[K, V]) Trim(limit int, evicted func(V)) {
	for m.size > limit && len(m.entries) > 1 {
		n := uint64(len(m.entries))
		i := m.random.Uint64() % n
		if other := (i + 1 + m.random.Uint64()%(n-1)) % n; m.entries[other].used < m.entries[i].used {
			i = other
		}

		if evicted != nil {
			evicted(m.entries[i].value)
		}
		m.remove(int(i))
	}
}

// Sweep removes the entries that were not used since the previous sweep, unless that was within [SweepInterval]. It is for owners that do
// not learn when a key becomes obsolete.
func (m *Map[K, V]) Sweep(now time.Time) {
	if !now.Before(m.sweepAt) {
		m.removeAll(func(e *entry[K, V]) bool { return e.used <= m.swept })
		m.swept = m.clock
		m.sweepAt = now.Add(SweepInterval)
	}
}

// Delete removes a key, if it is present.
func (m *Map[K, V]) Delete(key K) {
	if i, found := m.index[key]; found {
		m.remove(i)
	}
}

// DeleteFunc removes all matching keys.
func (m *Map[K, V]) DeleteFunc(match func(K) bool) {
	m.removeAll(func(e *entry[K, V]) bool { return match(e.key) })
}

func (m *Map[K, V]) removeAll(match func(*entry[K, V]) bool) {
	for i := len(m.entries) - 1; i >= 0; i-- {
		if match(&m.entries[i]) {
			m.remove(i)
		}
	}
}

// remove puts the last entry in the place of entry i.
func (m *Map[K, V]) remove(i int) {
	last := len(m.entries) - 1
	m.size -= m.entries[i].size
	m.index[m.entries[last].key] = i
	delete(m.index, m.entries[i].key)
	m.entries[i] = m.entries[last]
	m.entries = slices.Delete(m.entries, last, last+1)
}

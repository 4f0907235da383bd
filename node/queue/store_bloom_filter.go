package queue

import (
	"hash/crc32"
	"slices"

	"sqsd/node/queue/internal/keys"
	"sqsd/node/queue/internal/set"
)

// A send looks up its deduplication ID and its group. The ID is nearly always new, and so is the group if each order or job has its own.
// The store must search all its levels to prove that a key is absent, so the machine keeps Bloom filters of these two classes of keys.
//
// Filters are not replicated or stored, and affect no result. Open builds none. Instead, each lookup that a filter would have saved pays
// for a few keys of its construction. A filter cannot forget a key, so it is replaced when it is full.
const (
	// maxFilterBytes bounds all filters of a shard. A queue whose filter does not fit reads from the store.
	maxFilterBytes = 16 << 20
	// A new filter has capacity for between minHeadroom and maxHeadroom times the current keys.
	minHeadroom, maxHeadroom = 2, 4
	// missesPerPage is the number of lookups of absent keys that cost as much as scanning Config.PageKeys keys.
	missesPerPage = 2
	// maxFilterPages bounds the pages that one apply round scans for a filter.
	maxFilterPages = 64
)

// filteredClasses are the classes of keys that have filters.
var filteredClasses = [...]byte{keys.Group, keys.Send}

// keyFilters are the filters of a shard.
type keyFilters struct {
	byClass map[filterID]*keyFilter
	bytes   int
}

type filterID struct {
	keyspace uint64
	class    byte
}

// of returns the filter that covers a key, or nil.
func (all *keyFilters) of(key []byte) *keyFilter {
	if all.bytes == 0 || !slices.Contains(filteredClasses[:], keys.ClassOf(key)) {
		return nil
	}
	return all.byClass[filterID{keys.KeyspaceOf(key), keys.ClassOf(key)}]
}

func (all *keyFilters) drop(id filterID) {
	if f := all.byClass[id]; f != nil {
		all.bytes -= f.capacity()
		delete(all.byClass, id)
	}
}

func (all *keyFilters) dropKeyspace(keyspace uint64) {
	for _, class := range filteredClasses {
		all.drop(filterID{keyspace, class})
	}
}

// keyFilter is a Bloom filter of one class of a queue's keys. Invariant: it contains every key that was set since its creation and, once
// next is [keys.MaxPosition], every key in the store.
type keyFilter struct {
	words  []uint64
	keys   int           // approximate number of distinct keys added
	next   keys.Position // where the scan for older keys continues
	misses int           // lookups of absent keys that the scan has yet to spend
}

// capacity returns the filter's size in both bytes and keys. A full filter has about 3% false positives.
func (f *keyFilter) capacity() int { return 8 * len(f.words) }

// locate returns the four bits of a key. They share a word, so that a lookup costs one cache miss.
func (f *keyFilter) locate(key []byte) (word *uint64, mask uint64) {
	const odd = 0x9e3779b97f4a7c15
	sum := uint64(crc32.Checksum(key, castagnoli))
	h := sum * odd
	return &f.words[sum*uint64(len(f.words))>>32], 1<<(h>>58) | 1<<(h>>52&63) | 1<<(h>>46&63) | 1<<(h>>40&63)
}

func (f *keyFilter) add(key []byte) {
	if word, mask := f.locate(key); *word&mask != mask {
		*word |= mask
		f.keys++
	}
}

// excludes reports whether a key is certainly not in the store.
func (f *keyFilter) excludes(key []byte) bool {
	word, mask := f.locate(key)
	return f.next == keys.MaxPosition && *word&mask != mask
}

// maintainFilters creates, builds and drops the filters of a queue. The apply round's groups must have been saved.
func (m *Machine) maintainFilters(q *queue) {
	if m.config.RepairFormat != 0 || m.replay != nil {
		return // the sets may not list all keys
	}
	// A stored group has a turn, unless it is a FIFO group with a message in flight or in transfer.
	id := filterID{q.keyspace, keys.Group}
	count := int(q.readyGroups())
	if q.isFIFO {
		count += q.inFlight.len()
	}

	if m.needsFilter(id, count) && (!q.isFIFO || !m.outboxes.hasMoves()) {
		if f := m.newFilter(id, count); q.isFIFO {
			for s := range q.inFlight.all {
				f.add(keys.ForGroup(m.key[:0], q.keyspace, s.group))
			}
		}
	}
	buildFilter(m, id, func(t *turn) []byte { return keys.ForGroup(m.key[:0], q.keyspace, t.group) }, &q.turns, &q.retries)

	id = filterID{q.keyspace, keys.Send}
	count = int(q.dedupRecords.Len())
	if m.needsFilter(id, count) {
		m.newFilter(id, count)
	}
	buildFilter(m, id, func(e *dedupRecord) []byte { return e.valueKey(m.key[:0], q.keyspace) }, &q.dedupRecords)
}

// needsFilter drops a filter that is full or far too large for the given number of keys, and reports whether to create one.
func (m *Machine) needsFilter(id filterID, count int) bool {
	if f := m.filters.byClass[id]; f != nil && f.keys < f.capacity() && f.capacity() <= maxHeadroom*maxHeadroom*count {
		return false
	}
	m.filters.drop(id)
	return count >= m.config.PageKeys && minHeadroom*count <= maxFilterBytes-m.filters.bytes
}

func (m *Machine) newFilter(id filterID, count int) *keyFilter {
	share := (maxFilterBytes - m.filters.bytes) / 2 // leave memory for other filters
	f := &keyFilter{words: make([]uint64, (min(max(share, minHeadroom*count), maxHeadroom*count)+7)/8)}
	m.filters.byClass[id] = f
	m.filters.bytes += f.capacity()
	return f
}

// buildFilter adds the keys that the next elements of some sets refer to. Each set's positions must precede those of the next. It scans
// sets rather than the keys themselves, because those may lie among any number of tombstones.
func buildFilter[E any, P set.Element[E]](m *Machine, id filterID, keyOf func(*E) []byte, sets ...*set.Set[E, P]) {
	f := m.filters.byClass[id]
	if f == nil || f.next == keys.MaxPosition || f.misses < missesPerPage {
		return
	}

	var e E
	from := f.next
	left := min(f.misses/missesPerPage, maxFilterPages) * m.config.PageKeys
	f.next = keys.MaxPosition
	f.misses = 0

	for _, s := range sets {
		if s.Len() == 0 || left < 0 {
			continue
		}
		if from.Before(s.First()) {
			from = s.First()
		}

		unseen := s.Len() // at most; the earlier turns of a waiting tenant leave tombstones after the last element
		m.each(from.Append(s.Prefix(id.keyspace)), keys.MaxPosition.Append(s.Prefix(id.keyspace)), func(key, value []byte) (bool, error) {
			left--
			if left < 0 {
				f.next = keys.LastPosition(key)
				return false, nil
			}
			err := m.coder.Borrow(value, P(&e)) // e is used only during this call
			f.add(keyOf(&e))
			unseen--
			return unseen > 0, err
		})
	}
}

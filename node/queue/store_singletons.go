package queue

// singletons remembers which groups were singletons when they left the group cache. A singleton has one visible message, which was never
// received, and nothing that blocks it. Its turn then says all that its records do, so a receive saves two random reads of the store.
//
// The set has one bit for each such message, and loading the group clears it. It is neither replicated nor stored, and affects no result.
type singletons struct {
	bitmaps map[uint64]map[uint64]uint64 // by keyspace, then by ordinal / 64
	words   int                          // in all bitmaps
}

// maxSingletonWords bounds the set of a shard at about 4 MiB, or 7 million consecutive messages.
const maxSingletonWords = 110_000

func (s *singletons) has(keyspace, ordinal uint64) bool {
	return s.bitmaps[keyspace][ordinal/64]&(1<<(ordinal%64)) != 0
}

func (s *singletons) add(keyspace, ordinal uint64) {
	bitmap := s.bitmaps[keyspace]
	if bitmap == nil {
		bitmap = map[uint64]uint64{}
		s.bitmaps[keyspace] = bitmap
	}
	before := len(bitmap)
	bitmap[ordinal/64] |= 1 << (ordinal % 64)
	s.words += len(bitmap) - before
}

func (s *singletons) remove(keyspace, ordinal uint64) {
	if !s.has(keyspace, ordinal) {
		return
	}

	bitmap := s.bitmaps[keyspace]
	bitmap[ordinal/64] &^= 1 << (ordinal % 64)
	if bitmap[ordinal/64] == 0 {
		delete(bitmap, ordinal/64)
		s.words--
	}
	if len(bitmap) == 0 {
		s.dropKeyspace(keyspace)
	}
}

func (s *singletons) dropKeyspace(keyspace uint64) {
	s.words -= len(s.bitmaps[keyspace])
	delete(s.bitmaps, keyspace)
}

// isSingleton reports whether g is a singleton, given the state of its first visible message.
func (g *group) isSingleton(first *state) bool {
	return g.visible.Len() == 1 && len(g.blockers) == 0 && g.inTransfer == 0 && *first == state{ordinal: first.ordinal, group: g.id}
}

// evictGroups trims the group cache. All groups must have been saved.
func (m *Machine) evictGroups() {
	m.groups.Trim(idlePages*m.config.PageKeys, func(g *group) {
		m.probe(ProbeGroupCacheCleared)
		if m.singletons.words < maxSingletonWords && !g.isStale() && g.visible.Cached() > 0 && g.isSingleton(g.visible.At(0)) {
			m.singletons.add(g.keyspace, g.visible.At(0).ordinal)
		}
	})
}

// groupAt returns the group that has a turn.
func (m *Machine) groupAt(q *queue, t turn) *group {
	if !m.singletons.has(q.keyspace, t.ordinal) {
		return m.group(q, t.group)
	}

	g := m.newGroup(q, t.group)
	g.visible.LoadOnly(state{ordinal: t.ordinal, group: t.group})
	g.turn = t
	g.saved = true
	m.cacheGroup(g)
	return g
}

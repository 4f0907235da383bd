package queue

import (
	"slices"

	"sqsd/node/codec"
	"sqsd/node/queue/internal/keys"
	"sqsd/node/queue/internal/set"
	"sqsd/wire"
)

// group is a message group. A group is ready while it has a receivable message, and ready groups take turns (order_turn.go). Code that
// changes a group must call updateGroup, which restores the invariants of turn, placed, counted and ready.
//
// For example, a FIFO group with the visible messages 7 and 8 is blocked while message 5 is in flight: blockers is [5], counted is 2,
// ready is 0, and the group has no turn. Deleting message 5 empties blockers, so ready becomes 2 and the group joins the end of the line.
type group struct {
	// id is the message group ID, or an internal one for redeliveries (order_turn.go). It is empty only for queue.ungrouped.
	id string
	// visible has the group's visible messages by ordinal, excluding fresh ones.
	visible set.Set[state, *state]
	// blockers holds the sorted ordinals of the FIFO messages that are in flight or in transfer, except those that inTransfer counts. Each
	// blocks all later messages of the group. It is empty in a standard queue. Invariant: len(blockers) <= maxBlockers.
	blockers []uint64
	// inTransfer counts the FIFO messages that the active move task has in transfer. While it is nonzero, the task may move further messages
	// of the group, but receives get none. It is 0 in a standard queue.
	inTransfer uint64
	// turn is the group's position in its line. Invariant: it is zero if and only if ready is 0.
	turn turn
	// placed is the turn as stored in queue.turns or queue.retries. Invariant: it equals turn. The exception is queue.ungrouped, which is in
	// neither set, so that placed stays zero.
	placed turn

	// counted and ready are the group's contributions to queue.visible and queue.ready. Invariant: they equal visible.Len() and
	// receivable(). For queue.ungrouped, both also include the fresh messages.
	counted, ready uint64

	// queue is the group's queue, and keyspace is that queue's keyspace when the group was loaded. A purge or a deletion makes the group
	// stale, and a stale group must not be saved. Neither field is set for queue.ungrouped, which is saved with the queue's counters.
	queue    *queue
	keyspace uint64
	// saved is true if the store has a record of the group. After Flush, only a group with visible, blockers or inTransfer messages has one.
	saved bool
	// changed is true while the group is in changes.groups, so that Flush saves it.
	changed bool
}

// groupKey identifies a group in memory.
type groupKey struct {
	keyspace uint64
	id       string
}

const (
	// groupPage is how many messages of a group are read at once.
	groupPage = 16
	// idlePages bounds the group cache: Flush trims it to idlePages * Config.PageKeys groups.
	idlePages = 8
	// maxBlockers is the most messages that a single receive can return or dead-letter.
	maxBlockers = wire.MaxReceiveMessages + maxMovesPerReceive
)

// Code implements codec.Record. It omits derived fields.
func (g *group) Code(c *codec.Coder) {
	count := g.visible.Len()
	first := g.visible.First().First
	hasTransfers := c.Extension(codec.FormatTaskGroupTransfers, g.inTransfer > 0)

	c.Uint(&count)
	if count > 0 {
		c.Uint(&first)
		c.Uint(&g.turn.number)
	}

	codec.List(c, &g.blockers, 1, maxBlockers, (*codec.Coder).Uint)
	if hasTransfers {
		c.Uint(&g.inTransfer)
		if g.inTransfer == 0 {
			c.Fail(codec.ErrNumber)
		}
	}

	if c.Reading() {
		g.visible.Load(count, state{ordinal: first, group: g.id})
	}
}

// group returns the named group from the cache or the store. An unknown name yields an empty group.
func (m *Machine) group(q *queue, name string) *group {
	if name == "" {
		return &q.ungrouped
	}
	g, _ := m.groups.Get(groupKey{q.keyspace, name})
	if g == nil {
		g = m.newGroup(q, name)
		g.saved = m.get(g.key(m.key[:0]), g)
		m.cacheGroup(g)
	}
	return g
}

func (m *Machine) newGroup(q *queue, name string) *group {
	g := &group{id: name, queue: q, keyspace: q.keyspace}
	g.visible.SetPageSize(min(groupPage, m.config.PageKeys))
	return g
}

// cacheGroup sets the derived fields of a group that was just loaded, and adds it to the cache.
func (m *Machine) cacheGroup(g *group) {
	g.counted = g.visible.Len()
	g.ready = g.receivable()
	if g.ready > 0 {
		g.turn = turn{g.turn.number, g.visible.First().First, g.id}
		m.singletons.remove(g.keyspace, g.turn.ordinal)
	} else {
		g.turn = turn{}
	}

	g.placed = g.turn
	m.groups.Put(groupKey{g.keyspace, g.id}, g, 1)
}

// isStale reports whether the group's queue has been purged or deleted since the group was loaded.
func (g *group) isStale() bool { return g.queue.deleted || g.queue.keyspace != g.keyspace }

// receivable returns a lower bound on the group's receivable messages. The messages ahead of a blocker count as one,
// because their number is not tracked.
func (g *group) receivable() uint64 {
	switch {
	case g.inTransfer > 0 || !g.isOpen():
		return 0
	case len(g.blockers) == 0:
		return g.visible.Len()
	}
	return 1
}

// isOpen reports whether the group has a visible message ahead of all blockers.
func (g *group) isOpen() bool {
	return g.visible.Len() > 0 && (len(g.blockers) == 0 || g.visible.First().First < g.blockers[0])
}

// block makes a message block the later messages of its group until unblock is called.
func (g *group) block(ordinal uint64) {
	i, _ := slices.BinarySearch(g.blockers, ordinal)
	g.blockers = slices.Insert(g.blockers, i, ordinal)
}

func (g *group) unblock(ordinal uint64) (found bool) {
	i, found := slices.BinarySearch(g.blockers, ordinal)
	if found {
		g.blockers = slices.Delete(g.blockers, i, i+1)
	}
	return found
}

// makeVisible adds a message to its group's visible set and removes it from the blockers.
func (m *Machine) makeVisible(q *queue, s *state) {
	s.group = m.waitingGroup(q, s)
	g := m.group(q, s.group)
	g.unblock(s.ordinal)
	g.visible.Add(m.sets(), q.keyspace, s)
	q.rewindTask(s.ordinal)
	m.updateGroup(q, g)
}

// updateGroup updates the queue's counters and turn order after a change to a group. A group that becomes ready is scheduled after the
// groups that were waiting before the latest turn.
func (m *Machine) updateGroup(q *queue, g *group) {
	m.countGroup(q, g)
	m.placeGroup(q, g)
}

// countGroup is the in-memory half of updateGroup. Several calls may share one placeGroup, provided that no turn is taken in between.
func (m *Machine) countGroup(q *queue, g *group) {
	q.countVisible(g)
	open := g.receivable()
	first := g.visible.First().First
	if g == &q.ungrouped && q.freshCount > 0 {
		open += q.freshCount
		first = min(first, q.nextFresh())
	}

	q.ready += open - g.ready
	g.ready = open

	switch {
	case open == 0:
		g.turn = turn{}
	case g.turn == turn{}:
		g.turn = turn{m.endOfLine(q, g), first, g.id}
	default:
		g.turn.ordinal = first
	}

	if q.isFIFO && g.isOpen() {
		q.rewindTask(first)
	}
}

// countVisible updates a group's contribution to q.visible, and leaves its turn alone.
func (q *queue) countVisible(g *group) {
	counted := g.visible.Len()
	if g == &q.ungrouped {
		counted += q.freshCount
	}
	q.visible += counted - g.counted
	g.counted = counted
}

// placeGroup stores the group's position in the turn order and marks the group dirty.
func (m *Machine) placeGroup(q *queue, g *group) {
	if g == &q.ungrouped {
		return
	}

	if g.turn != g.placed {
		if g.placed != (turn{}) {
			q.lineOf(&g.placed).Remove(m.sets(), q.keyspace, &g.placed)
		}
		if g.turn != (turn{}) {
			q.lineOf(&g.turn).Add(m.sets(), q.keyspace, &g.turn)
		}
		g.placed = g.turn
	}

	if g.keyspace == m.split.keyspace {
		m.noteChange(g.key(m.key[:0]))
	}
	if !g.changed {
		g.changed = true
		m.changes.groups = append(m.changes.groups, g)
	}
}

// key appends the key of the group's record to dst.
func (g *group) key(dst []byte) []byte { return keys.ForGroup(dst, g.keyspace, g.id) }

// saveGroup writes a group that has changed, or deletes its record if the group is empty.
func (m *Machine) saveGroup(g *group) {
	g.changed = false
	if g.isStale() {
		return // a range deletion has already removed the record
	}

	key := g.key(m.key[:0])
	if g.visible.Len() > 0 || len(g.blockers) > 0 || g.inTransfer > 0 {
		m.put(key, g)
		g.saved = true
	} else if g.saved {
		m.store.Delete(key)
		g.saved = false
	}
}

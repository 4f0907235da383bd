package queue

import (
	"slices"

	"sqsd/node/codec"
	"sqsd/wire"
)

// group is a message group. It is ready while a message of it can be received, and ready groups take turns.
//
// In a standard queue, the messages without a message group id form one group, queue.ungrouped. If one of them was received
// and is visible again, it has a group of its own: see ownGroup.
type group struct {
	id      string             // message group id; empty for queue.ungrouped
	visible set[state, *state] // without the fresh ones
	// held are the messages of a FIFO queue that hold back those behind them: they are in flight or in transfer to another shard.
	held []uint64
	// leaving is how many messages of a FIFO queue the active move task has in transfer to other shards. The task may send the next ones
	// after them. Receives get nothing until all have arrived or are back.
	leaving uint64
	turn    turn // zero if the group is not ready
	placed  turn // what queue.turns has of it; zero for queue.ungrouped

	// counted and ready are what the group adds to the visible and ready messages of its queue.
	counted, ready uint64

	queue    *queue
	keyspace uint64 // of the queue
	saved    bool   // it has a record in the store
	changed  bool   // in changes.groups
}

// groupKey identifies a group in memory.
type groupKey struct {
	keyspace uint64
	id       string
}

const (
	// groupPage is how many messages of a group are read at once.
	groupPage = 16
	// idlePages is how many pages of groups may stay in memory after a round.
	idlePages = 8
	// maxHeld bounds group.held: a receive takes and moves so many messages at most.
	maxHeld = wire.MaxReceiveMessages + maxMovesPerReceive
)

// Code implements codec.Record: what cannot be derived.
func (g *group) Code(c *codec.Coder) {
	count, first := g.visible.count, g.visible.first().first
	hasLeaving := c.Extension(codec.FormatTaskGroupTransfers, g.leaving > 0)
	if c.Uint(&count); count > 0 {
		c.Uint(&first)
		c.Uint(&g.turn.number)
	}
	codec.List(c, &g.held, 1, maxHeld, (*codec.Coder).Uint)
	if hasLeaving {
		if c.Uint(&g.leaving); g.leaving == 0 {
			c.Fail(codec.ErrNumber)
		}
	}
	if c.Reading() {
		g.visible.load(count, state{ordinal: first, group: g.id})
	}
}

// group returns a group, which may be a new one.
func (m *Machine) group(q *queue, name string) *group {
	if name == "" {
		return &q.ungrouped
	}
	id := groupKey{q.keyspace, name}
	g := m.groups[id]
	if g == nil {
		g = &group{id: name, queue: q, keyspace: q.keyspace}
		g.visible.page = min(groupPage, m.config.PageKeys)
		g.saved = m.get(append(classKey(m.key[:0], q.keyspace, classGroup), name...), g)
		g.counted, g.ready = g.visible.count, g.receivable()
		if g.ready > 0 {
			g.turn = turn{g.turn.number, g.visible.first().first, name}
		} else {
			g.turn = turn{}
		}
		g.placed = g.turn
		m.groups[id] = g
	}
	return g
}

// receivable is how many messages of a group can be received. All messages before one that holds the group count as one,
// because their number is not kept.
func (g *group) receivable() uint64 {
	switch {
	case g.leaving > 0 || !g.isOpen():
		return 0
	case len(g.held) == 0:
		return g.visible.count
	}
	return 1
}

// isOpen says whether no message holds back the first visible one.
func (g *group) isOpen() bool {
	return g.visible.count > 0 && (len(g.held) == 0 || g.visible.first().first < g.held[0])
}

// hold lets a message hold back those behind it, and letGo ends that.
func (g *group) hold(ordinal uint64) {
	i, _ := slices.BinarySearch(g.held, ordinal)
	g.held = slices.Insert(g.held, i, ordinal)
}

func (g *group) letGo(ordinal uint64) (found bool) {
	i, found := slices.BinarySearch(g.held, ordinal)
	if found {
		g.held = slices.Delete(g.held, i, i+1)
	}
	return found
}

// makeVisible puts a message among the visible ones of its group.
func (m *Machine) makeVisible(q *queue, s *state) {
	if !q.isFIFO && s.group == "" && s.token != 0 {
		s.group = ownGroup(s.ordinal)
	}
	g := m.group(q, s.group)
	g.letGo(s.ordinal)
	g.visible.add(m, q.keyspace, s)
	q.foundForTask(s.ordinal)
	m.updateGroup(q, g)
}

// updateGroup brings the queue's counters and the order of turns up to date after a change of a group. A group that becomes
// ready comes behind those that have waited since the last turn.
func (m *Machine) updateGroup(q *queue, g *group) {
	m.countGroup(q, g)
	m.placeGroup(q, g)
}

// countGroup is updateGroup without what is written. After some changes of a group one placeGroup is enough, if nobody takes turns between.
func (m *Machine) countGroup(q *queue, g *group) {
	counted, open, first := g.visible.count, g.receivable(), g.visible.first().first
	if g == &q.ungrouped && q.freshCount > 0 {
		counted, open, first = counted+q.freshCount, open+q.freshCount, min(first, q.nextFresh())
	}
	q.visible += counted - g.counted
	q.ready += open - g.ready
	g.counted, g.ready = counted, open
	switch {
	case open == 0:
		g.turn = turn{}
	case g.turn == turn{}:
		g.turn = turn{q.turnCount, first, g.id}
	default:
		g.turn.ordinal = first
	}
	if q.isFIFO && g.isOpen() {
		q.foundForTask(first)
	}
}

// placeGroup writes the place of a group in the order of turns, and has the group saved.
func (m *Machine) placeGroup(q *queue, g *group) {
	if g == &q.ungrouped {
		return
	}
	if g.turn != g.placed {
		if g.placed != (turn{}) {
			q.turns.remove(m, q.keyspace, &g.placed)
		}
		if g.turn != (turn{}) {
			q.turns.add(m, q.keyspace, &g.turn)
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

// key is that of the group's record.
func (g *group) key(dst []byte) []byte { return append(classKey(dst, g.keyspace, classGroup), g.id...) }

// saveGroup writes a group that has changed, or deletes its record if the group is empty.
func (m *Machine) saveGroup(g *group) {
	g.changed = false
	if g.queue.deleted || g.queue.keyspace != g.keyspace {
		return // its keyspace was deleted as a whole
	}
	key := g.key(m.key[:0])
	if g.visible.count > 0 || len(g.held) > 0 || g.leaving > 0 {
		m.put(key, g)
		g.saved = true
	} else if g.saved {
		m.store.Delete(key)
		g.saved = false
	}
}

// turn is the position of a ready group in the order of turns. The group that was served longest ago is next. Among groups
// with the same number, it is the one with the oldest message.
type turn struct {
	number  uint64 // of the turn in which the group was served last, or of the last one before it became ready
	ordinal uint64 // of the first message that can be received
	group   string
}

func (t *turn) position() position { return position{t.number, t.ordinal} }

func (t *turn) prefix(dst []byte, keyspace uint64) []byte { return classKey(dst, keyspace, classTurn) }

func (t *turn) find(key []byte) { p := lastPosition(key); t.number, t.ordinal = p.first, p.second }

// Code implements codec.Record.
func (t *turn) Code(c *codec.Coder) {
	c.Format(1)
	c.Rest(&t.group)
}

// nextGroup returns the group whose turn it is. The caller must call updateGroup, which gives the group its next turn.
func (m *Machine) nextGroup(q *queue) *group {
	g := &q.ungrouped
	if q.turns.count > 0 {
		q.turnCount++
		if first := *q.turns.at(0); g.ready == 0 || first.position().before(g.turn.position()) {
			g = m.group(q, first.group)
			q.turns.remove(m, q.keyspace, &first)
			g.placed = turn{}
		}
	}
	g.turn = turn{}
	return g
}

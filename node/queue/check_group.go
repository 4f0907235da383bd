package queue

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"sqsd/node/queue/internal/keys"
	"sqsd/node/queue/internal/set"
)

// groupSums are the sums over the groups of a queue.
type groupSums struct{ visible, ready, turns uint64 }

// groupCheck is the expected state of a group, computed from its messages.
type groupCheck struct {
	group
	cached *group // the cached group, or nil
	first  state  // the first visible message
}

// block records that a message is expected to block its group.
func (c *queueCheck) block(name string, ordinal uint64) {
	g := c.waiting(name)
	g.blockers = append(g.blockers, ordinal)
}

func (c *queueCheck) waiting(name string) *group {
	if c.waits[name] == nil {
		c.waits[name] = &group{}
	}
	return c.waits[name]
}

// expectTransfers records which groups should be blocked by messages in transfer. A move task's transfer is in group.blockers only if it
// started before codec.FormatTaskGroupTransfers.
func (c *queueCheck) expectTransfers(moves []outboxEntry) error {
	for _, o := range moves {
		name := o.record.group
		switch {
		case !c.isFIFO || o.origin != c.id || o.serial < c.purgedTransfers:
		case o.task != 0 && !slices.Contains(c.rebuilt.group(c.other, name).blockers, o.ordinal):
			c.waiting(name).inTransfer++
		default:
			c.block(name, o.ordinal)
		}
	}
	return nil
}

// checkGroups compares every group with its messages, and the queue's counters with its groups.
func (c *queueCheck) checkGroups() (err error) {
	c.sums = groupSums{visible: c.freshCount, ready: c.freshCount}
	g := c.beginGroup("")
	c.each(keys.Prefix(nil, c.keyspace, keys.Visible), keys.Prefix(nil, c.keyspace, keys.Visible+1), func(key, value []byte) (bool, error) {
		var s state
		s.ParseKey(key)
		bad := c.coder.Read(string(value), &s)
		if g.id != s.group {
			err = errors.Join(err, c.endGroup(g))
			g = c.beginGroup(s.group)
		}
		return true, errors.Join(bad, g.add(&s))
	})
	err = errors.Join(err, c.endGroup(g))

	for _, name := range slices.Sorted(maps.Keys(c.waits)) { // the order affects the group cache
		err = errors.Join(err, c.endGroup(c.beginGroup(name)))
	}

	return cmp.Or(err, sameValue("groupSums", groupSums{c.visible, c.ready, c.readyGroups()}, c.sums))
}

func (c *queueCheck) beginGroup(name string) *groupCheck {
	want := c.waiting(name)
	g := &groupCheck{group: group{id: name, blockers: want.blockers, inTransfer: want.inTransfer}}
	g.cached, _ = c.Machine.groups.Peek(groupKey{c.keyspace, name})
	if name == "" {
		g.cached = &c.ungrouped
	}

	slices.Sort(g.blockers)
	delete(c.waits, name)
	return g
}

// add counts the group's next visible message and compares it with the cached copy.
func (g *groupCheck) add(s *state) error {
	n := int(g.visible.Len())
	if n == 0 {
		g.first = *s
	}
	g.visible.Load(uint64(n+1), g.first)
	if g.cached != nil && n < g.cached.visible.Cached() && *s != *g.cached.visible.At(n) {
		return difference(fmt.Sprintf("groups[%q].visible[%d]", g.id, n), *g.cached.visible.At(n), *s)
	}
	return nil
}

func (g *groupCheck) compare(got *group) error {
	return cmp.Or(sameElements("blockers", got.blockers, g.blockers), sameValue("inTransfer", got.inTransfer, g.inTransfer),
		sameValue("visible.count", got.visible.Len(), g.visible.Len()), sameValue("visible.first", got.visible.First(), g.visible.First()))
}

// endGroup compares the expected state of a group with its stored record and its cached copy.
func (c *queueCheck) endGroup(g *groupCheck) error {
	c.located += int(g.visible.Len())
	c.keys += int(g.visible.Len())
	c.sums.visible += g.visible.Len()
	c.sums.ready += g.receivable()

	stored := c.rebuilt.group(c.other, g.id)
	if err := g.compare(stored); err != nil {
		return fmt.Errorf("stored group %q: %w", g.id, err)
	}
	if g.cached != nil {
		if err := cmp.Or(g.compare(g.cached), sameValue("turn", g.cached.turn, stored.turn)); err != nil {
			return fmt.Errorf("cached group %q: %w", g.id, err)
		}
	}

	if wait, held := c.remainingWait(stored.turn.number), c.heldAgainst(g.id); wait > waitFor(held) {
		return fmt.Errorf("group %q waits %d turns for %d held messages", g.id, wait, held)
	}

	if g.id == "" {
		return nil
	}
	if c.singletons.has(c.keyspace, g.first.ordinal) && (g.cached != nil || !g.isSingleton(&g.first)) {
		return fmt.Errorf("group %q counts as an uncached singleton, but has %d visible messages, %d blockers and %d in transfer (cached: %t)",
			g.id, g.visible.Len(), len(g.blockers), g.inTransfer, g.cached != nil)
	}

	c.keys++ // the group's record
	t := stored.turn
	lacksTurn := stored.saved && g.receivable() > 0 && (!c.get(set.Key(nil, c.keyspace, &t), &t) || t.group != g.id)
	if !stored.saved || lacksTurn {
		return fmt.Errorf("group %q has no record or no turn", g.id)
	}

	if g.receivable() > 0 {
		c.sums.turns++
	}
	if c.rebuilt != c.Machine {
		c.rebuilt.groups.Trim(idlePages*c.config.PageKeys, nil)
	}
	return nil
}

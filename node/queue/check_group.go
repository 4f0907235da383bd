package queue

import (
	"errors"
	"fmt"
	"slices"
)

// groupSums are the sums over the groups of a queue.
type groupSums struct{ visible, ready, turns uint64 }

// groupCheck is a group as its messages say it should be.
type groupCheck struct {
	group
	known *group // the one in memory, or nil
}

// hold notes that a message holds back its group.
func (c *queueCheck) hold(name string, ordinal uint64) {
	g := c.waiting(name)
	g.held = append(g.held, ordinal)
}

func (c *queueCheck) waiting(name string) *group {
	if c.waits[name] == nil {
		c.waits[name] = &group{}
	}
	return c.waits[name]
}

// holdForTransfers notes what messages in transfer to other shards hold back. Those of a move task are in group.held only if an entry of
// the first format has sent them.
func (c *queueCheck) holdForTransfers(moves []outboxEntry) error {
	for _, o := range moves {
		name := o.record.group
		switch {
		case !c.isFIFO || o.origin != c.id || o.serial < c.purgedTransfers:
		case o.task != 0 && !slices.Contains(c.rebuilt.group(c.other, name).held, o.ordinal):
			c.waiting(name).leaving++
		default:
			c.hold(name, o.ordinal)
		}
	}
	return nil
}

// checkGroups compares every group with its messages, and the queue's counters with its groups.
func (c *queueCheck) checkGroups() (err error) {
	c.sums = groupSums{visible: c.freshCount, ready: c.freshCount}
	g := c.beginGroup("")
	c.each(classKey(nil, c.keyspace, classVisible), classKey(nil, c.keyspace, classVisible+1), func(key, value []byte) (bool, error) {
		var s state
		s.find(key)
		bad := c.coder.Read(string(value), &s)
		if g.id != s.group {
			err = errors.Join(err, c.endGroup(g))
			g = c.beginGroup(s.group)
		}
		return true, errors.Join(bad, g.add(&s))
	})
	err = errors.Join(err, c.endGroup(g))
	for name := range c.waits { // order: each is checked by itself
		err = errors.Join(err, c.endGroup(c.beginGroup(name)))
	}
	if is := (groupSums{c.visible, c.ready, c.turns.count}); err == nil && is != c.sums {
		return fmt.Errorf("group totals are %+v, want %+v", is, c.sums)
	}
	return err
}

func (c *queueCheck) beginGroup(name string) *groupCheck {
	is := c.waiting(name)
	g := &groupCheck{group: group{id: name, held: is.held, leaving: is.leaving}, known: c.Machine.groups[groupKey{c.keyspace, name}]}
	if name == "" {
		g.known = &c.ungrouped
	}
	slices.Sort(g.held)
	delete(c.waits, name)
	return g
}

// add adds the next message of the group.
func (g *groupCheck) add(s *state) error {
	n := int(g.visible.count)
	if n == 0 {
		g.visible.load(0, *s)
	}
	g.visible.count++
	if g.known != nil && n < g.known.visible.known() && *s != *g.known.visible.at(n) {
		return fmt.Errorf("message %d of group %q differs: memory has %+v, the store has %+v", n, g.id, *g.known.visible.at(n), *s)
	}
	return nil
}

// endGroup compares a group with its record, and that with the group in memory.
func (c *queueCheck) endGroup(g *groupCheck) error {
	c.located += int(g.visible.count)
	c.keys += int(g.visible.count)
	c.sums.visible += g.visible.count
	c.sums.ready += g.receivable()
	stored := c.rebuilt.group(c.other, g.id)
	for _, is := range []*group{stored, g.known} {
		if is != nil && (!slices.Equal(g.held, is.held) || g.leaving != is.leaving || g.visible.count != is.visible.count ||
			g.visible.first() != is.visible.first() || is.turn != stored.turn) {
			return fmt.Errorf("group %q is %+v and is stored as %+v, want %+v", g.id, is, stored, g)
		}
	}
	if g.id == "" {
		return nil
	}
	c.keys++ // its record
	t := stored.turn
	if !stored.saved || g.receivable() > 0 && (!c.get(elementKey(nil, c.keyspace, &t), &t) || t.group != g.id) {
		return fmt.Errorf("group %q has no record or no turn", g.id)
	}
	if g.receivable() > 0 {
		c.sums.turns++
	}
	if c.rebuilt != c.Machine && len(c.rebuilt.groups) > idlePages*c.config.PageKeys {
		clear(c.rebuilt.groups)
	}
	return nil
}

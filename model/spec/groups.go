package spec

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/wire"
)

// chooseGroups is choose for a FIFO queue. The groups take turns. Each is walked from its oldest message up to the first one
// that is hidden.
func (s *Spec) chooseGroups(q *queueState, limit int) (want, dead []*message) {
	goesOn := func() bool { return len(want) < limit && len(dead) < MaxDeadLetters }
	for walks := q.walks(s.now); len(walks) > 0 && goesOn(); {
		next := q.takeTurn(firstOf(walks))
		for _, m := range walks[next] {
			if !goesOn() {
				break
			}
			if !s.isDead(m) {
				want = append(want, m)
				continue
			}
			dead = append(dead, m)
			if !s.isLocal(s.deadLetters(q)) {
				break // it holds up its group until it has arrived
			}
		}
		walks = slices.Delete(walks, next, next+1)
	}
	return want, dead
}

// walks are the messages that can be received, one list for each group, in the order of their first ones. A group that a move task
// is taking away gives nothing.
func (q *queueState) walks(now wire.Time) [][]*message {
	return slices.DeleteFunc(q.open(now), func(walk []*message) bool { return q.isLeaving(walk[0].content.MessageGroupID) })
}

func (q *queueState) isLeaving(group string) bool {
	return slices.ContainsFunc(q.fifo.leaving, func(m *message) bool { return m.content.MessageGroupID == group })
}

// open are the messages that nothing before them in their group holds up, listed like walks. A move task takes the first ones.
func (q *queueState) open(now wire.Time) [][]*message {
	var all [][]*message
	const blocked = -1
	places := map[string]int{} // by group: its index in all, or blocked
	for _, m := range q.line() {
		group := m.content.MessageGroupID
		i, ok := places[group]
		if i == blocked {
			continue
		}
		if m.fate != stored || now < m.hiddenUntil() {
			places[group] = blocked
			continue
		}
		if !ok {
			i = len(all)
			places[group] = i
			all = append(all, nil)
		}
		all[i] = append(all[i], m)
	}
	return all
}

func firstOf(walks [][]*message) (first []*message) {
	for _, walk := range walks {
		first = append(first, walk[0])
	}
	return first
}

// line is all that stands in message groups, in send order.
func (q *queueState) line() []*message {
	if len(q.fifo.inTransit) == 0 {
		return q.messages
	}
	all := slices.Concat(q.messages, q.fifo.inTransit)
	slices.SortStableFunc(all, func(a, b *message) int { return cmp.Compare(a.position, b.position) })
	return all
}

// explainOrder says why a visible message must not be delivered as number i of a receive that is to take others.
func (s *Spec) explainOrder(m *message, want []*message, i int) *model.Violation {
	q, group := m.queue, m.content.MessageGroupID
	if q.fifo != nil {
		if v := s.explainBlocked(m); v != nil {
			return v
		}
	}
	if i >= len(want) {
		return violated(model.Linearizable, q.name, m.id, "the receive returned more messages than requested or allowed")
	}
	switch next := want[i].content.MessageGroupID; {
	case q.fifo == nil:
		return explainMissing(want[i], model.Linearizable, "it was skipped in favor of "+m.id)
	case next == group:
		return violated(model.AtMostOnce, q.name, m.id, "delivered before the earlier message %s of group %s", want[i].id, group)
	case i > 0 && want[i-1].content.MessageGroupID == next:
		return violated(model.Linearizable, q.name, m.id, "delivered from group %s before message %s, which continues the turn of group %s",
			group, want[i].id,
			next)
	default:
		return violated(model.Live, q.name, m.id, "delivered from group %s, but it is the turn of group %s", group, next)
	}
}

// explainBlocked names a message that holds up the group of another one; it is nil if there is none.
func (s *Spec) explainBlocked(m *message) *model.Violation {
	if m.queue.isLeaving(m.content.MessageGroupID) {
		return violated(model.AtMostOnce, m.queue.name, m.id,
			"delivered at %d, but a move task has messages of its group in transfer", s.now)
	}
	for _, before := range m.queue.line() {
		switch {
		case before == m:
			return nil
		case before.content.MessageGroupID != m.content.MessageGroupID:
		case before.fate != stored:
			return violated(model.AtMostOnce, m.queue.name, m.id, "delivered at %d, but the earlier message %s of its group is in transfer",
				s.now, before.id)
		case s.now < before.hiddenUntil():
			return violated(model.AtMostOnce, m.queue.name, m.id,
				"delivered at %d, but the earlier message %s of its group is invisible until %d", s.now, before.id, before.hiddenUntil())
		}
	}
	return nil
}

package spec

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/wire"
)

// chooseGroups implements choose for a FIFO queue. Groups are served round-robin,
// each from its oldest message up to the first invisible one. A queue may redeliver a message without any other of its group.
func (s *Spec) chooseGroups(q *queueState, limit int) (want, dead []*message) {
	hasCapacity := func() bool { return len(want) < limit && len(dead) < MaxDeadLetters }
	alone := q.attribute(wire.RedeliveryTag) == "alone"
	for walks := q.walks(s.now); len(walks) > 0 && hasCapacity(); {
		next := q.takeTurn(firstOf(walks), nil)
		first := len(want)
		for _, m := range walks[next] {
			mustWait := alone && len(want) > first && (want[first].receives > 0 || m.receives > 0)
			if !hasCapacity() || mustWait {
				break
			}

			if !s.isDead(m) {
				want = append(want, m)
				continue
			}
			dead = append(dead, m)
			if !s.isLocal(s.deadLetters(q)) {
				break // the message blocks its group until its transfer is settled
			}
		}

		walks = slices.Delete(walks, next, next+1)
	}
	return want, dead
}

// walks returns the receivable messages as one list per group, ordered by each group's first message.
// It omits the groups that a move task is transferring.
func (q *queueState) walks(now wire.Time) [][]*message {
	return slices.DeleteFunc(q.open(now), func(walk []*message) bool { return q.isLeaving(walk[0].content.MessageGroupID) })
}

func (q *queueState) isLeaving(group string) bool {
	return slices.ContainsFunc(q.fifo.leaving, func(m *message) bool { return m.content.MessageGroupID == group })
}

// open is like walks, but includes the groups that a move task is transferring. A move task takes the first message of each list.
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

func firstOf(walks [][]*message) []*message {
	return lists.Map(walks, func(walk []*message) *message { return walk[0] })
}

// line returns the messages that hold a position in a message group, stored or in transfer, in send order.
func (q *queueState) line() []*message {
	if len(q.fifo.inTransit) == 0 {
		return q.messages
	}
	all := slices.Concat(q.messages, q.fifo.inTransit)
	slices.SortStableFunc(all, func(a, b *message) int { return cmp.Compare(a.position, b.position) })
	return all
}

// explainOrder returns the violation for a visible message that was delivered at index i of a receive that should have returned want.
func (s *Spec) explainOrder(m *message, want []*message, i int) *model.Violation {
	q := m.queue
	group := m.content.MessageGroupID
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
			group, want[i].id, next)
	default:
		return violated(model.Live, q.name, m.id, "delivered from group %s, but it is the turn of group %s", group, next)
	}
}

// explainBlocked returns a violation if another message blocks m's group, and nil otherwise.
func (s *Spec) explainBlocked(m *message) *model.Violation {
	if m.queue.isLeaving(m.content.MessageGroupID) {
		return m.violated(model.AtMostOnce, "delivered at %d, but a move task has messages of its group in transfer", s.now)
	}

	for _, before := range m.queue.line() {
		switch {
		case before == m:
			return nil
		case before.content.MessageGroupID != m.content.MessageGroupID:
		case before.fate != stored:
			return m.violated(model.AtMostOnce, "delivered at %d, but the earlier message %s of its group is in transfer", s.now, before.id)
		case s.now < before.hiddenUntil():
			return m.violated(model.AtMostOnce, "delivered at %d, but the earlier message %s of its group is invisible until %d", s.now, before.id,
				before.hiddenUntil())
		}
	}
	return nil
}

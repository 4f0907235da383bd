package invariants

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/model/spec"
	"sqsd/wire"
)

// checkGroups checks that no message is received while an earlier message of its group is certainly in the queue: a receive starts at the
// oldest message and stops at the first invisible one. Sequence numbers define the order.
func checkGroups(s *index, q *queueIndex) {
	for _, group := range s.groups(q) {
		g := newGroupWalk(s, group)
		for i, m := range group {
			for _, r := range m.receipts {
				if v := g.overtakes(i, r); v != nil {
					s.report(v)
					break
				}
			}
		}
	}
}

// hasPosition reports whether a message's position in its group is known.
func (s *index) hasPosition(m *seenMessage) bool {
	_, ok := s.incarnation(m)
	return ok && m.sequence != "" && !m.ambiguous && !s.mayReturn(m) // a message that returns gets a new position
}

// groups returns the messages of each group in order, omitting those whose position is unknown.
func (s *index) groups(q *queueIndex) [][]*seenMessage {
	type key struct {
		group       string
		incarnation int
	}
	placed := lists.Filter(q.messages, s.hasPosition)
	all := lists.GroupBy(placed, func(m *seenMessage) key {
		incarnation, _ := s.incarnation(m)
		return key{m.group(), incarnation}
	})

	for _, group := range all {
		slices.SortStableFunc(group, func(a, b *seenMessage) int { return cmp.Compare(a.sequence, b.sequence) })
	}
	return all
}

// group returns the message group ID from the send or, if there was no send, from the first receipt.
func (m *seenMessage) group() string {
	if m.content != nil {
		return m.content.MessageGroupID
	}
	group, _ := m.receipts[0].message.Attributes.Get("MessageGroupId")
	return group
}

// groupOrder holds the messages of a group, and the time until which each is certainly in the queue.
type groupOrder struct {
	messages []*seenMessage
	until    []int64
	latest   []int // for each message, the index of the predecessor that stays longest, or -1
	place    map[string]int
}

func newGroupWalk(s *index, messages []*seenMessage) *groupOrder {
	g := &groupOrder{messages: messages, place: map[string]int{}}
	latest := -1
	for i, m := range messages {
		g.latest = append(g.latest, latest)
		g.until = append(g.until, s.removableFrom(m))
		if m.was != nil {
			g.until[i] = 0 // it was absent for a while
		}
		g.place[m.id] = i
		if latest < 0 || g.until[i] > g.until[latest] {
			latest = i
		}
	}
	return g
}

// overtakes reports a message that was received while an earlier one was in the queue, unless the same receive returned that one first.
func (g *groupOrder) overtakes(place int, r *receipt) *model.Violation {
	var taken []int
	for _, before := range r.op.Response.(*wire.ReceiveMessageResponse).Messages {
		if before.MessageID == r.message.MessageID {
			break
		}
		i, ok := g.place[before.MessageID]
		switch {
		case ok && i > place:
			return g.overtaken(i, place, r)
		case ok:
			taken = append(taken, i)
		}
	}

	slices.Sort(taken)
	end := place
	for len(taken) > 0 {
		last := taken[len(taken)-1]
		taken = taken[:len(taken)-1]
		for i := last + 1; i < end; i++ {
			if g.until[i] > r.op.Return {
				return g.overtaken(place, i, r)
			}
		}
		end = last
	}

	if first := g.latest[end]; first >= 0 && g.until[first] > r.op.Return {
		return g.overtaken(place, first, r)
	}
	return nil
}

func (g *groupOrder) overtaken(place, before int, r *receipt) *model.Violation {
	m, head := g.messages[place], g.messages[before]
	v := m.violated(model.AtMostOnce, "delivered by %v, but the earlier message %s of group %s was still in the queue",
		model.TrueTime(r.op.Return), head.id, m.group()).By(r.op.ID)
	if head.send != nil {
		v.By(head.send.ID)
	}
	return v
}

// checkSequence checks that sequence numbers are well-formed, unique, and increasing in send order.
func checkSequence(s *index, q *queueIndex) {
	if !wire.IsFIFO(q.name) {
		return
	}

	numbered := make([][]*seenMessage, len(q.removals)+1) // by incarnation
	for _, m := range q.messages {
		if !s.mayReturn(m) {
			s.report(m.oneSequence())
		}
		if n, known := s.incarnation(m); known && m.sequence != "" && m.was == nil {
			numbered[n] = append(numbered[n], m)
		}
	}

	for _, messages := range numbered {
		s.sequenceOrder(messages)
	}
}

// oneSequence checks that a message always has the same sequence number.
func (m *seenMessage) oneSequence() *model.Violation {
	wrong := func(number string, o *model.Operation) *model.Violation {
		return m.violated(model.AtMostOnce, "has two sequence numbers, %q and %q", m.sequence, number).By(o.ID)
	}

	for _, o := range m.sends {
		for _, sent := range model.Sent(o.Response) {
			if sent.MessageID == m.id && sent.SequenceNumber != m.sequence {
				return wrong(sent.SequenceNumber, o)
			}
		}
	}

	for _, r := range m.receipts {
		if number, ok := r.message.Attributes.Get("SequenceNumber"); ok && number != m.sequence {
			return wrong(number, r.op)
		}
	}

	if m.sequence != "" && !spec.IsSequenceNumber(m.sequence) {
		return m.violated(model.AtMostOnce, "sequence number %q does not have 20 digits", m.sequence)
	}
	return nil
}

// sequenceOrder checks that a message's sequence number exceeds those of all earlier sends, including earlier entries of its batch.
func (s *index) sequenceOrder(messages []*seenMessage) {
	byCall, byReturn := slices.Clone(messages), slices.Clone(messages)
	slices.SortStableFunc(byCall, func(a, b *seenMessage) int { return cmp.Compare(a.send.Call, b.send.Call) })
	slices.SortStableFunc(byReturn, func(a, b *seenMessage) int { return cmp.Compare(a.send.End(), b.send.End()) })

	var greatest *seenMessage // highest sequence number among the completed sends
	for _, m := range byCall {
		for len(byReturn) > 0 && byReturn[0].send.End() < m.send.Call {
			if greatest == nil || byReturn[0].sequence > greatest.sequence {
				greatest = byReturn[0]
			}
			byReturn = byReturn[1:]
		}
		if greatest != nil && greatest.sequence >= m.sequence {
			s.report(m.violated(model.AtMostOnce, "sent after message %s was acknowledged, but its sequence number %s is not greater than %s",
				greatest.id, m.sequence, greatest.sequence).By(greatest.send.ID, m.send.ID))
		}
	}

	bySequence := map[string]*seenMessage{}
	last := map[*model.Operation]*seenMessage{}
	for _, m := range messages {
		if other := bySequence[m.sequence]; other != nil {
			s.report(m.violated(model.AtMostOnce, "message %s has the same sequence number %s", other.id, m.sequence).By(other.send.ID, m.send.ID))
		}
		bySequence[m.sequence] = m

		if m.onlySend {
			batch := m.sends[0]
			if l := last[batch]; l != nil && l.sequence > m.sequence {
				s.report(m.violated(model.AtMostOnce,
					"message %s, an earlier entry of the same batch, has sequence number %s, which is greater than %s", l.id, l.sequence, m.sequence).
					By(batch.ID))
			}
			last[batch] = m
		}
	}
}

package invariants

import (
	"cmp"
	"slices"

	"sqsd/model/lists"
	"sqsd/wire"
)

// Sends with the same deduplication ID may differ in content, and clients cannot tell which one was stored.

func (s *index) addContent(m *seenMessage, out *wire.NewMessage) {
	known := slices.ContainsFunc(m.contents, func(c *wire.NewMessage) bool { return c.MessageBody == out.MessageBody })
	m.contents = append(m.contents, out)
	if !known {
		s.withBody[out.MessageBody] = append(s.withBody[out.MessageBody], m)
	}
}

// sentTo returns the messages that were sent to a queue with a body. Workloads give every message a unique body.
func (s *index) sentTo(queue, body string) []*seenMessage {
	return lists.Filter(s.withBody[body], func(m *seenMessage) bool { return m.queue == queue })
}

// closeContents resolves each message's content from its first receipt. An unreceived message is ambiguous if its sends differ.
func (s *index) closeContents() {
	for _, m := range s.messages {
		if len(m.receipts) > 0 {
			m.resolveContent(m.receipts[0].message)
			continue
		}
		for _, c := range m.contents {
			m.ambiguous = m.ambiguous || c.MessageGroupID != m.content.MessageGroupID || c.MessageBody != m.content.MessageBody
		}
	}
}

func (m *seenMessage) resolveContent(got *wire.Message) {
	group, _ := got.Attributes.Get("MessageGroupId")
	isReceived := func(c *wire.NewMessage) bool { return c.MessageBody == got.Body && c.MessageGroupID == group }
	m.content = cmp.Or(lists.Find(m.contents, isReceived), m.content)
}

// bodies returns the bodies that the message may have.
func (m *seenMessage) bodies() []string {
	if !m.ambiguous {
		return []string{m.content.MessageBody}
	}
	return lists.Map(m.contents, func(c *wire.NewMessage) string { return c.MessageBody })
}

// groups returns the message groups that the message may belong to.
func (m *seenMessage) groups() []string {
	if !m.ambiguous {
		return []string{m.group()}
	}
	return lists.Map(m.contents, func(c *wire.NewMessage) string { return c.MessageGroupID })
}

// incarnation returns how many times the queue had been deleted before the message arrived; ok is false if that is uncertain. Sequence
// numbers of different incarnations are unrelated.
func (s *index) incarnation(m *seenMessage) (n int, ok bool) {
	if m.send == nil {
		return 0, false
	}
	from, by := m.stored()
	for _, d := range s.byQueue[m.queue].removals {
		switch {
		case d.End() < from:
			n++
		case d.Call <= by:
			return 0, false
		}
	}
	return n, true
}

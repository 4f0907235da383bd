package invariants

import "sqsd/wire"

// Sends with the same deduplication id may have different contents, and clients cannot tell which one was first.

func (s *index) addContent(m *seenMessage, out *wire.NewMessage) {
	known := false
	for _, c := range m.contents {
		known = known || c.MessageBody == out.MessageBody
	}
	m.contents = append(m.contents, out)
	if known {
		return
	}
	s.withBody[out.MessageBody] = append(s.withBody[out.MessageBody], m)
	key := bodyKey{m.queue, out.MessageBody}
	s.byBody[key] = append(s.byBody[key], m)
}

// closeContents decides what each message is: what was received or, if nobody received it, what all its sends have in common.
func (s *index) closeContents() {
	for _, m := range s.messages {
		if len(m.receipts) > 0 {
			m.become(m.receipts[0].message)
			continue
		}
		for _, c := range m.contents {
			m.ambiguous = m.ambiguous || c.MessageGroupID != m.content.MessageGroupID || c.MessageBody != m.content.MessageBody
		}
	}
}

func (m *seenMessage) become(got *wire.Message) {
	group, _ := got.Attributes.Get("MessageGroupId")
	for _, c := range m.contents {
		if c.MessageBody == got.Body && c.MessageGroupID == group {
			m.content = c
			return
		}
	}
}

// bodies are those that a message may have.
func (m *seenMessage) bodies() []string {
	if !m.ambiguous {
		return []string{m.content.MessageBody}
	}
	var all []string
	for _, c := range m.contents {
		all = append(all, c.MessageBody)
	}
	return all
}

// groups are the message groups that a message may be of.
func (m *seenMessage) groups() []string {
	if !m.ambiguous {
		return []string{m.group()}
	}
	var all []string
	for _, c := range m.contents {
		all = append(all, c.MessageGroupID)
	}
	return all
}

// incarnation is how often the queue had been deleted before a message came to it. ok is false if that is not certain. Sequence
// numbers of different incarnations have nothing to do with each other.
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

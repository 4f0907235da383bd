package queue

import "sqsd/wire"

// discard deletes messages by position, and skips those that are gone or in transfer to another shard.
func (m *Machine) discard(q *queue, req *wire.DiscardRequest) Result {
	resp := &wire.BatchResponse{}
	for _, ref := range req.Messages {
		if !m.exists(q, ref.Position) {
			continue
		}
		r := m.readMessage(q, ref.Position)
		if r.id.String() != ref.ID {
			continue
		}

		m.emit(q, ref.Position, Event{Kind: Deleted})
		q.Deleted++
		if wire.IsScheduled(ref.Position) {
			m.removeScheduled(q, ref.Position, &r)
		} else {
			m.discardMessage(q, &stored{ref.Position, r.header}, r.size())
		}
		addResult(resp, ref.ID, nil)
	}
	return Result{Response: resp}
}

// discardMessage deletes a message that has entered its queue, in any state.
func (m *Machine) discardMessage(q *queue, at *stored, size uint64) {
	s, status := m.locate(q, at)
	g := m.group(q, at.group)
	switch {
	case status == wire.Delayed:
		q.delayed.Remove(m.sets(), q.keyspace, m.delayedState(q, at))
	case !m.pickFresh(q, at.ordinal):
		g = m.detach(q, s)
		g.unblock(at.ordinal)
	}

	m.erase(q, s, size)
	m.updateGroup(q, g)
	m.shortenWaits(q, s)
}

package invariants

import (
	"cmp"
	"slices"

	"sqsd/model"
	"sqsd/model/lists"
	"sqsd/model/spec"
	"sqsd/wire"
)

// route is a redrive policy or a move task that may have moved messages out of a queue.
type route struct {
	from, to string // to is empty for a move task without a destination; see ends
	since    int64  // earliest time at which the route may have existed
	receives int    // maxReceiveCount of a redrive policy; 0 for a move task
}

func (s *index) addRoutes(o *model.Operation) {
	if outcomeOf(o) == Rejected {
		return
	}
	from := o.Request.Resource().Name
	if r, ok := o.Request.(*wire.StartMessageMoveTaskRequest); ok {
		s.routes = append(s.routes, route{from: r.Source, to: r.Destination, since: o.Call})
	} else if text, ok := attributeIn(o.Request, wire.AttrRedrivePolicy); ok {
		policy, err := wire.ParseRedrivePolicy(text)
		if to := spec.QueueOf(policy.TargetARN); err == nil && to != from {
			s.routes = append(s.routes, route{from, to, o.Call, policy.MaxReceiveCount})
		}
	}
}

// mayMove reports whether messages may have moved from one queue to another through redrive policies, which keep IDs, or, if tasks is set,
// also through move tasks. A task without a destination returns dead letters to their source queues.
func (s *index) mayMove(from, to string, tasks bool) bool {
	seen := []string{from}
	for i := 0; i < len(seen); i++ {
		for _, r := range s.routes {
			if r.from != seen[i] || (r.receives == 0 && !tasks) {
				continue
			}
			for _, next := range s.ends(r) {
				if next == to {
					return true
				}
				seen = lists.AppendNew(seen, next)
			}
		}
	}
	return false
}

// mayChange reports whether messages may have moved from one queue to another through a move task, which changes their IDs.
func (s *index) mayChange(from, to string) bool {
	leadsThere := func(end string) bool { return s.reaches(end, to) }
	return slices.ContainsFunc(s.routes, func(r route) bool {
		return r.receives == 0 && s.reaches(from, r.from) && slices.ContainsFunc(s.ends(r), leadsThere)
	})
}

// reaches reports whether a queue's messages may be in some queue, after any moves or none.
func (s *index) reaches(from, to string) bool { return from == to || s.mayMove(from, to, true) }

// ends returns the queues that a route may lead to.
func (s *index) ends(r route) []string {
	if r.to != "" {
		return []string{r.to}
	}
	var all []string
	for _, back := range s.routes {
		if back.to == r.from && back.receives > 0 {
			all = append(all, back.from)
		}
	}
	for _, b := range s.subscribers {
		if b.mayDeadLetter(r.from) {
			all = append(all, b.queue)
		}
	}
	return all
}

// isTarget reports whether messages may have moved to a queue from other queues.
func (s *index) isTarget(queue string) bool {
	return slices.ContainsFunc(s.routes, func(r route) bool { return slices.Contains(s.ends(r), queue) })
}

// mayHaveMoved reports whether a message may have been in another queue before. A copy from a topic may have moved before any
// client saw it.
func (s *index) mayHaveMoved(m *seenMessage) bool {
	return m.movedFrom != nil || (m.copyOf != nil && s.isTarget(m.queue))
}

// mayReturn reports whether a cycle of redrive policies may have returned a message to its queue.
func (s *index) mayReturn(m *seenMessage) bool {
	return s.movableFrom(m) < model.Never && s.mayMove(m.queue, m.queue, false)
}

// limit returns the lowest maxReceiveCount of the redrive policies that target a queue, or 0 if there are none.
func (s *index) limit(to string) int {
	least := 0
	for _, r := range s.routes {
		if r.to == to && r.receives > 0 && (least == 0 || r.receives < least) {
			least = r.receives
		}
	}
	return least
}

// isTooFewReceives reports whether a receive count, which is 0 if it is unknown, is too low for a dead letter in a queue.
func (s *index) isTooFewReceives(queue string, count int) bool {
	return count > 0 && count <= s.limit(queue)
}

// movableFrom returns the earliest time at which a message may have moved to another queue, or Never.
func (s *index) movableFrom(m *seenMessage) int64 {
	from := int64(model.Never)
	for _, r := range s.routes {
		switch {
		case r.from != m.queue || m.send == nil:
		case r.receives == 0 || s.mayHaveMoved(m):
			from = min(from, max(r.since, m.send.Call))
		default:
			from = min(from, max(r.since, s.receivedBy(m, r.receives)))
		}
	}
	return from
}

// receivedBy returns the earliest time at which a message may have reached a receive count, or Never.
func (s *index) receivedBy(m *seenMessage, times int) int64 {
	calls := lists.Map(m.receipts, func(r *receipt) int64 { return r.op.Call })
	unseen := s.byQueue[m.queue].unknownReceives
	calls = append(calls, lists.Map(unseen[:min(times, len(unseen))], func(o *model.Operation) int64 { return o.Call })...)
	if len(calls) < times {
		return model.Never
	}

	slices.Sort(calls)
	return calls[times-1]
}

// possibleMoves returns, for each message of a queue, the time from which it may have moved until it had certainly left.
func (s *index) possibleMoves(queue string) (t spans) {
	if !slices.ContainsFunc(s.routes, func(r route) bool { return r.from == queue && r.receives > 0 }) {
		return t
	}

	through := map[string]bool{}
	for _, q := range s.queues {
		through[q.name] = q.name == queue || s.mayMove(q.name, queue, false)
	}
	for _, m := range s.messages {
		if !through[m.queue] || m.send == nil {
			continue
		}
		from := s.movableFrom(m)
		by := min(s.removedBy(m), s.leftBy(m))
		if from < model.Never && from <= by {
			t.add(from, by)
		}
	}
	sortSpans(&t)
	return t
}

// leftBy returns a time by which a message had certainly left its queue, because another queue had delivered it.
func (s *index) leftBy(m *seenMessage) int64 {
	by := int64(model.Never)
	for _, other := range s.withID[m.id] {
		if other.movedFrom == m && !s.mayMove(other.queue, m.queue, false) {
			by = min(by, other.send.Return)
		}
	}
	return by
}

// movedTo records a received message as moved from another queue and returns it. It returns nil if no move can explain the message.
func (s *index) movedTo(queue string, got *wire.Message, count int) *seenMessage {
	for _, m := range s.withID[got.MessageID] {
		if m.root().send != nil && s.mayMove(m.queue, queue, false) {
			return s.arrive(&seenMessage{queue: queue, id: m.id, movedFrom: m, content: m.content, contents: m.contents})
		}
	}

	// No client may have seen the message before the move task.
	past := cmp.Or(s.redrivenFrom(queue, got), s.unseenRedrivenFrom(queue, got))
	needsTask := past != nil && s.isTooFewReceives(queue, count)
	for _, m := range s.withBody[got.Body] {
		// A send to this queue is no evidence of a move, even if redrive policies form a cycle.
		if !needsTask && !m.acked && m.id == "" && m.queue != queue && s.mayMove(m.queue, queue, false) {
			m.id = got.MessageID
			s.addID(m)
			return s.arrive(&seenMessage{queue: queue, id: m.id, movedFrom: m, content: m.content, contents: m.contents})
		}
	}

	if past == nil {
		return nil
	}
	return s.arrive(&seenMessage{queue: queue, id: got.MessageID, redrivenFrom: past, content: past.content, contents: past.contents})
}

// redrivenFrom returns a message that a move task may have moved to a queue under the received message's ID, or nil.
func (s *index) redrivenFrom(queue string, got *wire.Message) *seenMessage {
	return lists.Find(s.withBody[got.Body], func(m *seenMessage) bool {
		return m.id != "" && m.id != got.MessageID && s.mayChange(m.queue, queue)
	})
}

// unseenRedrivenFrom is like redrivenFrom for messages whose send has an unknown outcome.
func (s *index) unseenRedrivenFrom(queue string, got *wire.Message) *seenMessage {
	return lists.Find(s.withBody[got.Body], func(m *seenMessage) bool { return m.id == "" && s.mayChange(m.queue, queue) })
}

func (s *index) arrive(m *seenMessage) *seenMessage {
	m.send = &model.Operation{ID: m.root().send.ID, Return: model.Never}
	s.messages = append(s.messages, m)
	s.addID(m)
	return m
}

// closeArrivals bounds the arrival time of each moved message: after it may have left its source queue, and before its first receipt.
func (s *index) closeArrivals() {
	s.sameBody = map[string][]*seenMessage{}
	for _, m := range s.messages {
		if m.content != nil {
			s.sameBody[m.content.MessageBody] = append(s.sameBody[m.content.MessageBody], m)
		}

		if m.movedFrom == nil && m.redrivenFrom == nil && m.copyOf == nil {
			continue
		}
		for _, r := range m.receipts {
			m.send.Return = min(m.send.Return, r.op.Return)
		}
		if m.copyOf != nil {
			continue
		}

		from := s.movableFrom(m.root())
		for _, other := range s.withBody[m.content.MessageBody] { // any message with this body may be the source
			from = min(from, s.movableFrom(other))
			if other.queue == m.queue && !other.acked {
				from = min(from, other.send.Call)
			}
		}

		m.tooEarly = from > m.send.Return
		m.send.Call = min(from, m.send.Return)
	}
}

// root returns the message as it was originally sent.
func (m *seenMessage) root() *seenMessage {
	for m.movedFrom != nil || m.redrivenFrom != nil {
		m = cmp.Or(m.movedFrom, m.redrivenFrom)
	}
	return m
}

// sentFrom returns the earliest start of a message's retention period. Dead-lettering does not restart it in a standard queue.
func (m *seenMessage) sentFrom() int64 {
	if m.movedFrom != nil && !wire.IsFIFO(m.queue) {
		m = m.movedFrom
	}
	if m.was != nil {
		return m.was.sentFrom()
	}
	return m.send.Call + m.longDelay()
}
